/**
 * Three members beside three servers and one Redis, under the same load.
 *
 * @module
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Protocol } from "./clients.ts";
import { Fleet } from "./fleet.ts";
import { type Timing, timingOf } from "./load.ts";
import { startRedis } from "./redis.ts";
import { head, MIB, row, type Run, sum, timed } from "./table.ts";
import type { Usage } from "../../tests/support/remote.ts";
import { Program } from "../../tests/support/program.ts";

type Side = "ours, disk" | "ours, memory" | "Redis, sync" | "Redis, memory";

/** `usage`: of all servers together, Redis included. */
async function on(
  side: Side,
  { runtime }: Run,
  measure: (fleet: Fleet, usage: () => Promise<Usage>) => Promise<void>,
): Promise<void> {
  const inMemory = side.endsWith("memory");
  await using redis = side.startsWith("Redis") ? await startRedis(!inMemory) : undefined;
  const module = new URL("./peers/server.ts", import.meta.url);
  const options = redis === undefined ? { inMemory } : { module, databasePort: redis.port };
  await using fleet = await Fleet.start({ runtime, ...options });
  await measure(fleet, async () => {
    const all = [...await fleet.usages(), ...redis === undefined ? [] : [redis.usage()]];
    return {
      cpuMs: sum(all.map((one) => one.cpuMs)),
      rssBytes: sum(all.map((one) => one.rssBytes)),
    };
  });
}

/** Measures one operation with each number of callers, who are spread over the servers. */
async function calls(
  run: Run,
  operation: string,
  sides: readonly Side[],
  loads: readonly (readonly [callers: number, key?: string])[],
): Promise<void> {
  head(operation, "callers", "a second", "median, ms", "p99, ms", "CPU each, µs");
  for (const side of sides) {
    await on(side, run, async (fleet, usage) => {
      await fleet.all("load", operation, 21, 2 * run.forMs); // warms up
      for (const [callers, key] of loads) {
        const before = await usage();
        const timings = await Promise.all(
          fleet.servers.slice(0, callers).map((server, i) =>
            server.call<Timing>("load", operation, Math.ceil((callers - i) / 3), run.forMs, key)
          ),
        );
        const of = (field: keyof Timing) => timings.map((timing) => timing[field]);
        const cpuUs = ((await usage()).cpuMs - before.cpuMs) * 1_000 / sum(of("count"));
        const who = key === undefined ? callers : `${callers}, one name`;
        row(
          side,
          who,
          sum(of("perSecond")),
          Math.max(...of("p50Ms")),
          Math.max(...of("p99Ms")),
          cpuUs,
        );
      }
      if (operation !== "lock") return;
      await fleet.servers[1]!.call("hold", "held");
      fleet.servers[1]!.signal("SIGKILL");
      const freeMs = await timed(() => fleet.servers[2]!.call("one", "lock", "held"));
      row(side, "1, holder killed", "", freeMs, "", "");
    });
  }
}

/** Beside redlock. */
export function locks(run: Run): Promise<void> {
  const sides = ["ours, disk", "Redis, sync", "ours, memory", "Redis, memory"] as const;
  return calls(run, "lock", sides, [[1], [64], [64, "one"]]);
}

/** Beside rate-limiter-flexible. */
export function limits(run: Run): Promise<void> {
  return calls(run, "limit", ["ours, disk", "Redis, memory"], [[1], [192]]);
}

/** Beside `SET`. */
export function writes(run: Run): Promise<void> {
  return calls(run, "write", ["ours, disk", "Redis, sync"], [[1], [1_000]]);
}

async function messages(
  run: Run,
  sides: readonly (readonly [name: string, side: Side, protocol: Protocol])[],
  { each, receivers, perSecond }: Readonly<Record<"each" | "receivers" | "perSecond", number>>,
): Promise<void> {
  head("", "median, ms", "p99, ms", "servers' CPU each, µs", "with clients, µs", "servers' MiB");
  for (const [name, side, protocol] of sides) {
    await on(side, run, async (fleet, usage) => {
      if (side.startsWith("Redis")) await fleet.all(protocol);
      await using clients = Program.of(new URL("./clients.ts", import.meta.url), run);
      const usages = () => Promise.all([usage(), clients.call<Usage>("usage")]);
      const send = () => clients.call<Timing>("send", perSecond, 3 * run.forMs, receivers);
      await clients.call("connect", protocol, fleet.ports.slice(0, 3), 100, each);
      await send(); // warms up
      const before = await usages();
      const { count, p50Ms, p99Ms } = await send();
      const after = await usages();
      const cpuUs = after.map(({ cpuMs }, i) => (cpuMs - before[i]!.cpuMs) * 1_000 / count);
      row(name, p50Ms, p99Ms, cpuUs[0]!, sum(cpuUs), after[0].rssBytes / MIB);
    });
  }
}

/** 1,000 sockets in 100 rooms, beside Socket.IO. */
export function rooms(run: Run): Promise<void> {
  return messages(run, [
    ["ours", "ours, disk", "room"],
    ["Socket.IO", "Redis, memory", "socketIo"],
  ], { each: 10, receivers: 10, perSecond: 2_000 });
}

/** 100 documents with an editor on each server, beside Hocuspocus, which stores nothing. */
export function edits(run: Run): Promise<void> {
  return messages(run, [
    ["ours, each edit on three disks", "ours, disk", "doc"],
    ["ours, nothing stored", "ours, disk", "draft"],
    ["Hocuspocus, nothing stored", "Redis, memory", "hocuspocus"],
  ], { each: 3, receivers: 2, perSecond: 1_000 });
}

/** A job a second while one server after the other is restarted, beside BullMQ. All run at the same time, as they mostly wait. */
export async function jobs(run: Run): Promise<void> {
  head("", "restarts", "runs", "doubled", "missing", "counted", "median late, ms", "p99, ms");
  const measure = (side: Side, signal: NodeJS.Signals) =>
    on(side, run, async (fleet) => {
      const file = join(fleet.dir, "runs");
      await fleet.all("schedule", file);
      const restarts = 9;
      for (let restart = 0; restart < restarts; restart++) {
        await delay(15 * run.forMs);
        await fleet.servers[restart % 3]!.end(signal);
        await fleet.launch(restart % 3).call("schedule", file);
      }
      await delay(15 * run.forMs);
      const runs = (await readFile(file, "utf8")).trim().split("\n")
        .map((line) => line.split(" ").map(Number) as [dueMs: number, atMs: number]);
      const dues = new Set(runs.map(([dueMs]) => dueMs));
      const missing = (Math.max(...dues) - Math.min(...dues)) / 1_000 + 1 - dues.size;
      const counted = side.startsWith("ours")
        ? await fleet.servers[0]!.call<number>("missing")
        : "";
      const { p50Ms, p99Ms } = timingOf(runs.map(([dueMs, atMs]) => atMs - dueMs), 1);
      row(
        side,
        `${restarts} by ${signal}`,
        runs.length,
        runs.length - dues.size,
        missing,
        counted,
        p50Ms,
        p99Ms,
      );
    });
  await Promise.all(
    (["SIGTERM", "SIGKILL"] as const).flatMap((
      signal,
    ) => [measure("ours, disk", signal), measure("Redis, sync", signal)]),
  );
}
