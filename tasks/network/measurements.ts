/** The steps that wait, and that measure recovery times and transfer rates. @module */
import { setTimeout as delay } from "node:timers/promises";
import type { Steps } from "./faults.ts";
import type { Fleet, Machine } from "./fleet.ts";
import type { Status } from "./history.ts";
import { type Condition, Recovery } from "./recovery.ts";
import { CLIENT } from "./schedule.ts";
import type { Workload } from "./workload.ts";

const seconds = (ms: number) => `${(ms / 1_000).toFixed(1)} s`;
const rate = (bytesPerMs: number) => `${(bytesPerMs / 1_000).toFixed(2)} MB/s`;

function condition(name: string, limitSeconds: string, problems: Condition["problems"]): Condition {
  return { name, limitMs: Number(limitSeconds) * 1_000, problems };
}

function failing(machines: readonly Machine[], holds: (status: Status) => unknown): string[] {
  return machines.filter(({ status }) => !status || !holds(status))
    .map(({ name, status }) => `${name} is ${JSON.stringify(status)?.slice(0, 400) ?? "starting"}`);
}

/** Returns the steps that wait for time to pass or for the fleet to recover. */
export function recoverySteps(fleet: Fleet, workload: Workload): Steps {
  const recover = async (...conditions: Condition[]) => {
    const recovery = new Recovery(conditions);
    const fromMs = performance.now();
    while (!recovery.poll(performance.now() - fromMs)) await delay(100);
    if (recovery.failure) throw new Error(recovery.failure);
    return `recovered: ${
      [...recovery.tookMs].map(([name, ms]) => `${name} ${seconds(ms)}`).join(", ")
    }`;
  };
  const isHealthy = ({ status, view, isRebalancing, members = Infinity }: Status) => {
    if (view !== fleet.running[0]!.status?.view) return false;
    if (fleet.setup.kind === "node") return members === fleet.running.length;
    if (fleet.members.some(({ program }) => !program)) return true;
    return status === "healthy" && !isRebalancing && members >= fleet.members.length;
  };
  return {
    wait: (duration) => delay(Number(duration) * 1_000),
    async quiet(duration) {
      workload.pause();
      await delay(Number(duration) * 1_000);
      workload.resume();
    },
    large: (bytes) => void (workload.largeBytes = Number(bytes)),
    settle: (limit = "150", healthLimit = limit) =>
      recover(
        condition("calls", limit, () => workload.poll(fleet.serving)),
        condition("readiness", limit, () => failing(fleet.running, ({ ready }) => ready)),
        condition("health", healthLimit, () => failing(fleet.running, isHealthy)),
      ),
    avoid(name, limit, sign) {
      const others = fleet.running.filter((one) => one.name !== name && one.name !== CLIENT);
      // Member "a" must not match the article.
      const mention = new RegExp(`(^|\\W)${name}($|[,:;"]| (is|has|does|cannot|and)\\b)`);
      return recover(
        condition("calls", limit, () => workload.poll(others)),
        condition(
          "failover",
          limit,
          () => failing(others, ({ ready, view }) => ready && !view?.match(`[${name}-]`)),
        ),
        condition(
          sign,
          limit,
          () =>
            sign === "unready"
              ? failing(fleet.named(name), ({ ready }) => !ready)
              : failing(others, ({ reasons }) => reasons?.some((reason) => mention.test(reason))),
        ),
      );
    },
  };
}

/** Returns the steps that measure throughput. */
export function transferSteps(fleet: Fleet): Steps {
  let filledBytes = 0;
  let tcpBytesPerMs = NaN;
  const timeCall = async (name: string, call: string, ...args: unknown[]) => {
    const fromMs = performance.now();
    await fleet.named(name)[0]!.program!.call(call, ...args);
    return performance.now() - fromMs;
  };
  return {
    async fill(name, count, size, callers = "32") {
      const tookMs = await timeCall(name, "fill", Number(count), Number(size), Number(callers));
      filledBytes = Number(count) * Number(size);
      return `${seconds(tookMs)}, ${rate(filledBytes / tookMs)}`;
    },
    async tcp(from, to, megabytes) {
      const bytes = Number(megabytes) * 1e6;
      await timeCall(to, "receiveTcp");
      tcpBytesPerMs = bytes / await timeCall(from, "sendTcp", fleet.named(to)[0]!.host.ip, bytes);
      return rate(tcpBytesPerMs);
    },
    transferred(minRatio) {
      const { name, status } = fleet.members.at(-1)!;
      const reports = fleet.history.events.filter((event) => event.type === "status");
      const fromMs =
        reports.find(({ status }) =>
          status.members === fleet.members.length && status.isRebalancing
        )?.atMs ?? NaN;
      const toMs =
        reports.find((one) => one.member === name && one.status.share === status!.share)!.atMs;
      const bytesPerMs = filledBytes * status!.share! / (toMs - fromMs);
      const latenciesMs = fleet.history.calls
        .filter(({ op, startMs }) =>
          ["set", "increment"].includes(op) && startMs >= fromMs && startMs <= toMs
        )
        .map(({ startMs, endMs = Infinity }) => Math.round(endMs - startMs)).sort((a, b) => a - b);
      const line =
        `${name} received its replicas in ${seconds(toMs - fromMs)} at ${rate(bytesPerMs)}, ` +
        `${(bytesPerMs / tcpBytesPerMs).toFixed(2)} of plain TCP; writes meanwhile: median ` +
        `${latenciesMs[latenciesMs.length >> 1]} ms, maximum ${latenciesMs.at(-1)} ms`;
      if (bytesPerMs >= tcpBytesPerMs * Number(minRatio)) return line;
      throw new Error(line);
    },
  };
}
