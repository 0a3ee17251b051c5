/**
 * A member without a disk that uses every kind of persisted data, and prints what was acknowledged.
 *
 * @module
 */
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import pg from "pg";
import { queue } from "../../../cluster/services/messaging.ts";
import { Cluster, postgres } from "../../../mod.ts";
import { exclusive, objects } from "../../../cluster/services/objects/mod.ts";
import { serveCalls } from "../../../tests/support/remote.ts";

/** The kind of call, the process that made it, and how many such calls of it have succeeded. */
export type Acknowledged = readonly [kind: keyof typeof KINDS, writer: string, count: number];

/** Tasks and alarms are due after this, so that some are pending at each kill. */
const DUE_MS = 300;

const { DATABASE_URL, CLUSTER_NAME, LEASE_MS, PERSIST } = process.env;
const cluster = await Cluster.join({
  clusterName: CLUSTER_NAME!,
  listen: "127.0.0.1:0",
  partitions: 12,
  coordination: postgres({
    pool: new pg.Pool({ connectionString: DATABASE_URL, allowExitOnIdle: true }),
    persist: PERSIST === "true",
    leaseMs: Number(LEASE_MS),
  }),
});
const store = cluster.store<number>("data");
const tasks = queue<string>(cluster, "tasks");
tasks.work(({ data }) => store.set(data, 1), { concurrency: 10 });
const counters = objects(cluster, "counter", (self) => ({
  set: (count: number) => self.storage.set("count", count),
  get: () => self.storage.get<number>("count") ?? 0,
  remind: (key: string) => self.alarm(key, new Date(Date.now() + DUE_MS)),
  alarm: (key: string) => store.set(key, 1),
}));

async function hasAll(prefix: string, count: number): Promise<boolean> {
  const values = await Promise.all(
    Array.from({ length: count }, (_, at) => store.get(`${prefix} ${at + 1}`)),
  );
  return values.every((value) => value === 1);
}

/** The last call may have taken effect without being acknowledged. */
const isExact = (found: number | undefined, count: number) =>
  found === count || found === count + 1;

/** For each kind: its nth call, and whether `count` calls have taken effect. */
const KINDS = {
  entry: [(key, n) => store.set(`${key} ${n}`, 1), hasAll],
  counter: [
    (key) => store.increment(key),
    async (key, count) => isExact(await store.get(key), count),
  ],
  object: [
    (key, n) => counters.get(key).set(n),
    async (key, count) => isExact(await counters.get(key).get(), count),
  ],
  alarm: [(key, n) => counters.get(`${key} ${n >> 4}`).remind(`${key} ${n}`), hasAll],
  task: [
    (key, n) => tasks.add(`${key} ${n}`, { delayMs: DUE_MS, attempts: 1_000, backoffMs: 0 }),
    hasAll,
  ],
  lock: [
    (key) => exclusive(cluster, key, ({ token }) => store.set(key, token)),
    (key) => exclusive(cluster, key, async ({ token }) => token > (await store.get(key))!),
  ],
} satisfies Record<
  string,
  readonly [
    (key: string, n: number) => Promise<unknown>,
    (key: string, count: number) => Promise<boolean>,
  ]
>;

let isWriting = false;
let writing: Promise<unknown> | undefined;

export const functions = {
  /** Each kind stops at its first failure, whose outcome may be unknown. */
  write(writer: string): void {
    isWriting = true;
    writing = Promise.allSettled(
      Object.entries(KINDS).map(async ([kind, [call]]) => {
        for (let count = 1; isWriting && count < 100_000; count++, await delay(25)) {
          await call(`${kind} ${writer}`, count);
          process.stdout.write(`acknowledged ${JSON.stringify([kind, writer, count])}\n`);
        }
      }),
    );
  },
  async stopWriting(): Promise<void> {
    isWriting = false;
    await writing;
  },
  async missing(all: readonly Acknowledged[]): Promise<Acknowledged[]> {
    const found = await Promise.all(
      all.map(([kind, writer, count]) => KINDS[kind][1](`${kind} ${writer}`, count)),
    );
    return all.filter((_, at) => !found[at]);
  },
  health: (): Cluster["health"] => cluster.health,
};
serveCalls(functions);
