/**
 * One process of `bench:sets`: a member, a client of `CLUSTER_ENDPOINTS`, or a client of `REDIS_URL`.
 * It uses only the public interface, so it also runs on earlier releases.
 *
 * @module
 */
import process from "node:process";
import { Cluster } from "@ck/cluster";
import { createClient } from "@ck/cluster/client";
import { serveCalls } from "../../tests/support/remote.ts";

const CALLERS = 32;
const USERS = 5_000;
const DEVICES = ["laptop", "phone", "tablet"];
const { CLUSTER_ENDPOINTS, CK_SECRET, REDIS_URL, THREAD } = process.env;

/** A set for each user. `list` and `clear` return the number of elements. */
interface Sets {
  fill(user: number): Promise<unknown>;
  list(user: number): Promise<number>;
  clear(user: number): Promise<number>;
}

async function onRedis(): Promise<Sets> {
  const { Redis } = await import("ioredis");
  const redis = new Redis(REDIS_URL!, { enableAutoPipelining: true });
  return {
    fill: (user) => redis.sadd(`user${user}`, DEVICES),
    list: async (user) => (await redis.smembers(`user${user}`)).length,
    clear: async (user) => await redis.del(`user${user}`) * DEVICES.length,
  };
}

async function onCluster(): Promise<Sets> {
  const source = CLUSTER_ENDPOINTS === undefined
    ? await Cluster.join({ logger: false, thread: THREAD === "true" })
    : await createClient({ endpoints: [CLUSTER_ENDPOINTS], secret: CK_SECRET!, logger: false });
  const store = source.store<boolean>("devices");
  return {
    fill: (user) => Promise.all(DEVICES.map((device) => store.set(`user${user}:${device}`, true))),
    list: async (user) => (await Array.fromAsync(store.list({ prefix: `user${user}:` }))).length,
    clear: (user) => store.clear({ prefix: `user${user}:` }),
  };
}

/** Makes up to `maxCalls` calls within about `ms`. */
async function run(ms: number, maxCalls: number, call: (number: number) => Promise<unknown>) {
  const startedMs = performance.now();
  let count = 0;
  await Promise.all(Array.from({ length: CALLERS }, async () => {
    while (count < maxCalls && performance.now() < startedMs + ms) await call(count++);
  }));
  return { count, perSecond: count / (performance.now() - startedMs) * 1_000 };
}

function expect(expected: number, found: number): void {
  if (found !== expected) throw new Error(`A call found ${found} elements instead of ${expected}`);
}

const { fill, list, clear } = await (REDIS_URL === undefined ? onCluster() : onRedis());
serveCalls({
  address: () => process.env.CK_LISTEN,
  fill: () => run(Infinity, 2 * USERS, fill),
  list: (ms: number) =>
    run(ms, Infinity, async (i) => expect(DEVICES.length, await list(i % USERS))),
  clearNone: (ms: number) => run(ms, Infinity, async (i) => expect(0, await clear(2 * USERS + i))),
  /** At least half of the store stays, and the refill is not timed. */
  async clearThree(ms: number) {
    const cleared = await run(ms, USERS, async (i) => expect(DEVICES.length, await clear(i)));
    await run(Infinity, cleared.count, fill);
    return cleared;
  },
});
