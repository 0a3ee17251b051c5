/** A member or a client of `bench:large`. */
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster, raft, type Store } from "@ck/cluster";
import { createClient } from "@ck/cluster/client";
import { eventually } from "../../tests/support/program.ts";
import { serveCalls } from "../../tests/support/remote.ts";

const SECRET = "the secret that the members of this benchmark share";
const MIB = 1024 * 1024;
const KEYS = Array.from({ length: 10 }, (_, i) => `large ${i}`);
const PAUSE_MS = 5;

/** Repeats a text until it has 8 Mi characters as JSON. */
function largestText(part: string): string {
  return part.repeat((8 * MIB - 2) / (JSON.stringify(part).length - 2));
}

/** The largest value of each kind. */
const VALUES = {
  bytes: () => new Uint8Array(6 * MIB).map((_, i) => i * 7),
  page: () => largestText('<li><a href="/products/1">Product</a> 9 €</li>\n'),
  japanese: () => largestText("吾輩は猫である。"),
};

/** The name of a kind of value. */
export type Kind = keyof typeof VALUES;

let cluster: Cluster;
let store: Pick<Store<unknown>, "set">;
let value: unknown;
let lostLeases = 0;
let isProbing = false;

export const functions = {
  async join(listen: string, seeds: string[], dir?: string): Promise<void> {
    const coordination = raft(dir ? { dir } : {});
    cluster = await Cluster.join({ listen, seeds, secret: SECRET, logger: false, coordination });
    cluster.addEventListener("down", () => lostLeases++);
    store = cluster.store("values");
    const isSettled = () =>
      cluster.partitions.every(({ replicas, adding }) =>
        replicas.length === seeds.length && adding === undefined
      ) && cluster.members.every((member) => cluster.partitions.some((p) => p.leader === member));
    await eventually("the cluster settles", isSettled);
  },
  async connect(endpoints: string[]): Promise<void> {
    store = (await createClient({ endpoints, secret: SECRET })).store("values");
  },
  prepare(kind: Kind): void {
    value = VALUES[kind]();
  },
  /** Writes ten values at once. @returns The time that they take. */
  async write(): Promise<number> {
    const startMs = performance.now();
    await Promise.all(KEYS.map((key) => store.set(key, value)));
    return performance.now() - startMs;
  },
  /** Writes small values to the other partitions until {@link stop}. @returns The longest time between two. */
  async probe(): Promise<number> {
    const taken = new Set(KEYS.map((key) => cluster.partition(key)));
    let longestMs = 0;
    isProbing = true;
    for (let i = 0; isProbing; i++) {
      if (taken.has(cluster.partition(String(i)))) continue;
      const dueMs = performance.now() + PAUSE_MS;
      await sleep(PAUSE_MS);
      await store.set(String(i), i);
      longestMs = Math.max(longestMs, performance.now() - dueMs);
    }
    return longestMs;
  },
  stop(): void {
    isProbing = false;
  },
  report: () => ({ lostLeases, peakBytes: 1_024 * process.resourceUsage().maxRSS }),
};

serveCalls(functions);
