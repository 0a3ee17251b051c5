/**
 * One copy of an application, on a member or on Redis.
 *
 * @module
 */
import { setImmediate as turn, setTimeout as sleep } from "node:timers/promises";
import type { JoinOptions } from "../../mod.ts";
import { serveCalls } from "../../tests/support/remote.ts";

const REQUESTS_PER_SECOND = 100;
const USERS = 1_000;
const VALUE = "x".repeat(100);

/** A copy blocks for `blockMs` at a time: for a `share` of the time, or else once. */
export interface Blocking {
  readonly blockMs: number;
  readonly share?: number;
}

let store: {
  get(key: string): Promise<unknown>;
  set(key: string, value: string): Promise<unknown>;
  increment(key: string): Promise<unknown>;
};
let isSettled = (): boolean => true;

/** Waits without using a core, as if each copy had its own. */
function block(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}

export const functions = {
  async join(module: string, options: JoinOptions): Promise<void> {
    const { Cluster } = await import(module) as typeof import("../../mod.ts");
    const cluster = await Cluster.join(options);
    store = cluster.store<never>("bench") as typeof store;
    isSettled = () =>
      cluster.health.status === "healthy" &&
      cluster.partitions.every(({ replicas }) => replicas.length === 3) &&
      cluster.partitions.filter(({ leader }) => leader?.self).length >=
        Math.floor(cluster.partitions.length / 3);
  },
  async connect(port: number): Promise<void> {
    const { Redis } = await import("ioredis");
    const redis = new Redis(port, "127.0.0.1", { enableAutoPipelining: true });
    store = {
      get: (key) => redis.get(key),
      set: (key, value) => redis.set(key, value),
      increment: (key) => redis.incr(key),
    };
  },
  isSettled: (): boolean => isSettled(),
  /** Returns the calls a second. */
  async saturate(method: "get" | "set", callers: number, durationMs: number): Promise<number> {
    const startMs = performance.now();
    let count = 0;
    await Promise.all(Array.from({ length: callers }, async () => {
      while (performance.now() - startMs < durationMs) {
        const key = `session:${count++ % USERS}`;
        await (method === "get" ? store.get(key) : store.set(key, VALUE));
      }
    }));
    return 1_000 * count / (performance.now() - startMs);
  },
  /** The same seed gives every side the same arrivals. */
  async block({ blockMs, share }: Blocking, durationMs: number, seed: number): Promise<void> {
    if (share === undefined) return block(await sleep(500, blockMs));
    const random = (): number => (seed = seed * 48_271 % 2_147_483_647) / 2_147_483_647;
    const endMs = performance.now() + durationMs;
    for (let dueMs = performance.now(); (dueMs -= Math.log(random()) * blockMs / share) < endMs;) {
      const waitMs = dueMs - performance.now();
      await (waitMs > 0 ? sleep(waitMs) : turn());
      block(blockMs);
    }
  },
  /** Each request reads a session and increments a counter. Its latency counts from when it was due. */
  async serve(durationMs: number): Promise<{ medianMs: number; p99Ms: number }> {
    const requests: Promise<number>[] = [];
    const endMs = performance.now() + durationMs;
    for (let dueMs = performance.now(); dueMs < endMs; dueMs += 1_000 / REQUESTS_PER_SECOND) {
      const waitMs = dueMs - performance.now();
      if (waitMs > 0) await sleep(waitMs);
      const user = Math.floor(Math.random() * USERS), startMs = Math.min(dueMs, performance.now());
      requests.push(
        store.get(`session:${user}`).then(() => store.increment(`count:${user}`)).then(() =>
          performance.now() - startMs
        ),
      );
    }
    const all = (await Promise.all(requests)).sort((a, b) => a - b);
    return { medianMs: all[all.length >> 1]!, p99Ms: all[Math.floor(0.99 * all.length)]! };
  },
};

serveCalls(functions);
