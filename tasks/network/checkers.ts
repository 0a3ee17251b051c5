/** Safety checks of a history. @module */
import { execFileSync } from "node:child_process";
import type { Call, History, Hold } from "./history.ts";

/** The number of operations that a check covered, and its findings. */
export interface Verdict {
  readonly checked: number;
  readonly violations: readonly string[];
}

/** A holder sleeps for 30 ms. One that took this long was paused, and could not see its signal. */
const PAUSED_MS = 1_000;

const only = (calls: readonly Call[], ...ops: string[]) =>
  calls.filter(({ op }) => ops.includes(op));
const isOk = ({ outcome }: Call) => outcome === "ok";
const byKey = <T extends Call>(
  calls: readonly T[],
) => [...Map.groupBy(calls, ({ key }) => key).values()];

/**
 * Porcupine's input. Values are unique, so a write with an unknown outcome took effect if a call
 * returned its value, and can be omitted otherwise.
 */
export function registerOperations(
  { calls }: History,
): (Call & { startUs: number; endUs: number })[] {
  const all = only(calls, "get", "set", "cas");
  const observed = new Set(all.filter(isOk).map(({ result }) => result));
  return all.flatMap((call) => {
    const startUs = Math.floor(call.startMs * 1_000);
    if (isOk(call)) return { ...call, startUs, endUs: Math.ceil(call.endMs! * 1_000) };
    if (call.outcome === "not-done" || !observed.has(call.value)) return [];
    return { ...call, result: call.value, startUs, endUs: Number.MAX_SAFE_INTEGER };
  });
}

/** Registers are linearizable. A search that times out is a violation too. */
export function checkRegisters(history: History, porcupine: string, drawing: string): Verdict {
  const operations = registerOperations(history);
  const input = JSON.stringify(Object.groupBy(operations, ({ key }) => key));
  const results = JSON.parse(execFileSync(porcupine, [drawing], { input, encoding: "utf8" }));
  return {
    checked: operations.length,
    violations: Object.keys(results).filter((key) => results[key] !== "Ok")
      .map((key) => `${key} is ${results[key] === "Illegal" ? "not linearizable" : "undecided"}`),
  };
}

/** A count is unique, and includes every earlier acknowledged increment but no rejected one. */
export function checkCounters({ calls }: History): Verdict {
  const all = only(calls, "increment", "object");
  const violations = byKey(all).flatMap((increments) =>
    increments.filter(isOk).filter((call, _, acknowledged) => {
      const count = call.result as number;
      const possible = increments.filter((one) =>
        one.startMs < call.endMs! && one.outcome !== "not-done"
      );
      return !(count >= 1 && count <= possible.length) ||
        acknowledged.some((other) =>
          other.result === count
            ? other !== call
            : other.endMs! < call.startMs && other.result as number > count
        );
    }).map(({ key, result, value }) => `${key} was ${result} in call ${value}`)
  );
  return { checked: all.filter(isOk).length, violations };
}

/** Holders do not overlap and their tokens grow, except for holders that were aborted or paused. */
export function checkLocks({ calls }: History): Verdict {
  const holds = only(calls, "lock").filter(isOk).map((call) => ({
    ...call,
    ...call.result as Hold,
  }))
    .filter(({ aborted, fromMs, toMs }) => !aborted && toMs - fromMs < PAUSED_MS)
    .sort((a, b) => a.fromMs - b.fromMs);
  const violations = byKey(holds).flatMap((ordered) =>
    ordered.slice(1).flatMap(({ key, value, fromMs, token }, at) => {
      if (fromMs < ordered[at]!.toMs) return `${key} had two holders in call ${value}`;
      return token > ordered[at]!.token ? [] : `the token of ${key} did not grow in call ${value}`;
    })
  );
  return { checked: holds.length, violations };
}

/** Every acknowledged task ran, and no rejected one did. */
export function checkTasks({ calls, events }: History): Verdict {
  const ran = new Set(events.flatMap((event) => event.type === "ran" ? event.value : []));
  const violations = only(calls, "task", "clientTask").flatMap(({ outcome, value }) => {
    if (ran.has(value)) return outcome === "not-done" ? `task ${value} was rejected but ran` : [];
    return outcome === "ok" ? `task ${value} never ran` : [];
  });
  return { checked: ran.size, violations };
}

/** A publisher's messages arrive in order and at most once, and none is skipped without `onGap`. */
export function checkMessages({ events }: History): Verdict {
  const last = new Map<string, { sequence: number; index: number }>();
  const gaps = new Map<number, number>();
  const violations: string[] = [];
  let checked = 0;
  for (const [index, event] of events.entries()) {
    if (event.type === "gap") gaps.set(event.pid, index);
    if (event.type !== "message") continue;
    const { member, pid, publisherPid, sequence } = event;
    const previous = last.get(`${pid} ${publisherPid}`);
    last.set(`${pid} ${publisherPid}`, { sequence, index });
    checked++;
    if (previous === undefined || sequence === previous.sequence + 1) continue;
    if (sequence > previous.sequence && (gaps.get(pid) ?? -1) > previous.index) continue;
    violations.push(`${member} received ${sequence} after ${previous.sequence}`);
  }
  return { checked, violations };
}
