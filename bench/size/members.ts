/**
 * Some members for `deno task bench:size`, each on its own port, in one process.
 *
 * @module
 */
import { readdirSync } from "node:fs";
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { Cluster, raft } from "../../mod.ts";
import { objects } from "../../cluster/services/objects/mod.ts";
import { serveCalls } from "../../tests/support/remote.ts";

/** The settings that all members share. */
export interface Settings {
  readonly leaseMs: number;
  readonly partitions: number;
  readonly timeoutMs: number;
}

const VALUE = "x".repeat(10_000);

function counters(cluster: Cluster) {
  return objects(cluster, "counter", ({ storage }) => ({
    add(amount: number): number {
      const sum = (storage.get<number>("sum") ?? 0) + amount;
      storage.set("sum", sum);
      return sum;
    },
  }));
}

const members: { cluster: Cluster; counters: ReturnType<typeof counters> }[] = [];
const warnings = new Map<string, number>();
let settings: Settings;

/** One key for each member that leads a partition. */
function keysOfAllLeaders(cluster: Cluster): readonly string[] {
  const leaders = new Set(cluster.partitions.map(({ leader }) => leader?.name)).size;
  const keys = new Map<string | undefined, string>();
  for (let i = 0; keys.size < leaders; i++) keys.set(cluster.leader(`k${i}`)?.name, `k${i}`);
  return [...keys.values()];
}

/** The calls of the parent. */
export const functions = {
  /** Starts a member, and returns its address. */
  async join(name: string, seeds: readonly string[], shared: Settings): Promise<string> {
    const { leaseMs, partitions, timeoutMs } = settings = shared;
    const warn = (message: string) => void warnings.set(message, 1 + (warnings.get(message) ?? 0));
    const cluster = await Cluster.join({
      name,
      listen: "127.0.0.1:0",
      seeds,
      partitions,
      coordination: raft({ leaseMs }),
      drainTimeoutMs: timeoutMs,
      closeOnSignals: false,
      logger: { debug() {}, info() {}, warn, error: warn },
      signal: AbortSignal.timeout(timeoutMs),
    });
    members.push({ cluster, counters: counters(cluster) });
    return cluster.self.addr;
  },

  /** Waits until each member is healthy and ready, sees `count` live members, and leads its share. */
  async settled(count: number): Promise<void> {
    const untilMs = performance.now() + settings.timeoutMs;
    for (const { cluster } of members) {
      const isSettled = ({ health, members, partitions }: Cluster) =>
        health.status === "healthy" && health.ready &&
        members.filter(({ live }) => live).length === count &&
        partitions.every(({ adding }) => adding === undefined) &&
        partitions.filter(({ leader }) => leader?.self).length >=
          Math.floor(partitions.length / count);
      while (!isSettled(cluster)) {
        if (performance.now() > untilMs) {
          throw new Error(`${cluster.self.name} has not settled: ${cluster.health.reasons}`);
        }
        await setTimeout(100);
      }
    }
  },

  keys: (): readonly string[] => keysOfAllLeaders(members[0]!.cluster),

  /** Each member increments each key, in a store and in an object. */
  async increment(keys: readonly string[]): Promise<void> {
    for (const { cluster, counters } of members) {
      await Promise.all(
        keys.flatMap((key) => [cluster.store("counts").increment(key), counters.get(key).add(1)]),
      );
    }
  },

  /** @throws {Error} Unless all counts are as expected. */
  async verify(keys: readonly string[], expected: number): Promise<void> {
    const { cluster, counters } = members[0]!;
    for (const key of keys) {
      const counts = [await cluster.store("counts").get(key), await counters.get(key).add(0)];
      if (counts.some((count) => count !== expected)) {
        throw new Error(`${key} counts ${counts} instead of ${expected}`);
      }
    }
  },

  async fill(bytes: number): Promise<void> {
    const store = members[0]!.cluster.store("ballast");
    for (let at = 0; at < bytes / VALUE.length; at += 100) {
      await Promise.all(Array.from({ length: 100 }, (_, i) => store.set(`b${at + i}`, VALUE)));
    }
  },

  /** Closes the last member. */
  close: (): Promise<void> => members.pop()!.cluster.close(),

  usage() {
    const { user, system } = process.cpuUsage();
    return {
      cpuMs: (user + system) / 1_000,
      bytes: process.memoryUsage().rss,
      files: process.platform === "linux" ? readdirSync("/proc/self/fd").length : NaN,
      warnings: [...warnings],
    };
  },
};

serveCalls(functions);
