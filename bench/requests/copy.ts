/**
 * One copy of the route that `bench:requests` and `bench:dedicated` load. `REDIS_URL` selects Redis, and
 * `CLUSTER_ENDPOINTS` a client; otherwise it joins a cluster. Its limiter has the options `LIMITER`, in JSON.
 *
 * @module
 */
import process from "node:process";
import { Hono } from "hono";
import { closedLoop } from "../../tests/support/load.ts";
import { serveCalls } from "../../tests/support/remote.ts";

const LIMIT = 100;
/** Visitors share this many stored sessions and pages. */
const ENTRIES = 1_000;
const WINDOW_MS = 600_000;
const RENDER_MS = 20;
const SESSION = { user: "ada", roles: ["reader"], cookie: { maxAge: 1_800_000 } };
/** It has 100 kB as JSON. */
const LARGE = Array.from(
  { length: 1_000 },
  (_, id) => ({ id, title: "t".repeat(60), tags: ["a", "b"] }),
);
/** It is more than a client keeps decoded. */
const DISTINCT_VALUES = 200;
const { PORT, REDIS_URL, LIMITER, CLUSTER_ENDPOINTS, CK_SECRET, CK_LISTEN } = process.env;

interface Backend {
  get(key: string): Promise<unknown>;
  set(key: string, value: unknown): Promise<unknown>;
  /** Resolves to the client's count. */
  hit(key: string): Promise<number>;
}

async function onRedis(): Promise<Backend> {
  const { Redis } = await import("ioredis");
  const redis = new Redis(REDIS_URL!, { enableAutoPipelining: true });
  redis.defineCommand("hit", {
    numberOfKeys: 1,
    lua: `local n = redis.call("INCR", KEYS[1])
      if n == 1 then redis.call("PEXPIRE", KEYS[1], ${WINDOW_MS}) end
      return n`,
  });
  return {
    get: async (key) => JSON.parse(await redis.get(key) ?? "null"),
    set: (key, value) => redis.set(key, JSON.stringify(value)),
    hit: (key) => (redis as unknown as Backend).hit(`hits:${key}`),
  };
}

async function onCluster(): Promise<Backend> {
  const { Cluster } = await import("@ck/cluster");
  const { rateLimitStore } = await import("@ck/cluster/adapters/rate-limit");
  const { createClient } = await import("@ck/cluster/client");
  const cluster = CLUSTER_ENDPOINTS === undefined
    ? await Cluster.join()
    : await createClient({ endpoints: [CLUSTER_ENDPOINTS], secret: CK_SECRET! });
  const data = cluster.store("data");
  const limits = rateLimitStore(cluster, { name: "api", ...JSON.parse(LIMITER!) });
  limits.init({ windowMs: WINDOW_MS, limit: LIMIT });
  return {
    get: (key) => data.get(key),
    set: (key, value) => data.set(key, value),
    hit: async (key) => (await limits.increment(key)).totalHits,
  };
}

const { get, set, hit } = await (REDIS_URL === undefined ? onCluster() : onRedis());
const { fetch } = new Hono().get("/:user", async (c) => {
  const user = c.req.param("user");
  const entry = Number(user) % ENTRIES;
  if (!await get(`session:${entry}`)) return c.text("", 401);
  return await hit(user) > LIMIT
    ? c.text("limit", 429)
    : c.json(await get(`page:${entry}`) as object);
});

const address = { hostname: "127.0.0.1", port: Number(PORT) };
const { Bun } = globalThis as { Bun?: { serve(options: object): unknown } };
if ("Deno" in globalThis) Deno.serve({ ...address, onListen() {} }, (request) => fetch(request));
else (Bun ?? await import("@hono/node-server")).serve({ ...address, fetch });

/** Blocks the event loop half of the time, without taking a processor from the other copies. */
const cell = new Int32Array(new SharedArrayBuffer(4));
let timer: ReturnType<typeof setTimeout> | undefined;
function renderSoon(): void {
  timer = setTimeout(() => {
    Atomics.wait(cell, 0, 0, RENDER_MS);
    renderSoon();
  }, Math.random() * 2 * RENDER_MS);
}

const anySession = () => `session:${Math.floor(Math.random() * ENTRIES)}`;
let reads = 0;
const WORK = {
  get: () => get(anySession()),
  set: () => set(anySession(), SESSION),
  large: () => get("large"),
  distinct: () => get(`large:${reads++ % DISTINCT_VALUES}`),
};

serveCalls({
  address: () => CK_LISTEN,
  load: (work: keyof typeof WORK, callers: number, forMs: number) =>
    closedLoop(callers, forMs, WORK[work]),
  fill: () =>
    Promise.all(Array.from({ length: ENTRIES }, async (_, i) => {
      await set(`session:${i}`, SESSION);
      await set(`page:${i}`, { title: "t".repeat(200) });
    })).then(() => set("large", LARGE)),
  async fillDistinct() {
    for (let i = 0; i < DISTINCT_VALUES; i++) await set(`large:${i}`, LARGE);
  },
  render: (isOn: boolean) => isOn ? renderSoon() : clearTimeout(timer),
});
