// @ts-nocheck: test code
// For `tools:check saves`: a module that creates every adapter. Each save changes VERSION.
import { createServer } from "node:http";
import { promisify } from "node:util";
import { secondaryStorage } from "@ck/cluster/adapters/better-auth";
import { bullmqBackend } from "@ck/cluster/adapters/bullmq";
import { sessionStore } from "@ck/cluster/adapters/express-session";
import { keyvStore } from "@ck/cluster/adapters/keyv";
import { throttlerStorage } from "@ck/cluster/adapters/nestjs-throttler";
import { rateLimitStore } from "@ck/cluster/adapters/rate-limit";
import { flexibleLimiter } from "@ck/cluster/adapters/rate-limiter-flexible";
import { createAdapter } from "@ck/cluster/adapters/socket.io";
import { unstorageDriver } from "@ck/cluster/adapters/unstorage";
import { Queue, QueueEvents, setDefaultBackendFactory, Worker } from "bullmq";
import { rateLimit } from "express-rate-limit";
import { Keyv } from "keyv";
import { Server } from "socket.io";
import { createStorage } from "unstorage";
import { cluster } from "./cluster.mjs";

export const VERSION = 0;
const HOUR_MS = 3_600_000;

const limiters = [cluster, Promise.resolve(cluster)].map((host) => rateLimitStore(host));
for (const store of limiters) rateLimit({ windowMs: HOUR_MS, limit: 100, store });
const flexible = flexibleLimiter(cluster, { points: 100, duration: 3_600 });
const [throttler, auth] = [throttlerStorage(cluster), secondaryStorage(cluster)];
const keyv = new Keyv(keyvStore(cluster));
const storage = createStorage({ driver: unstorageDriver(cluster) });
const sessions = sessionStore(cluster);

setDefaultBackendFactory(bullmqBackend(cluster));
const [queue, events] = [new Queue("versions"), new QueueEvents("versions")];
export const listeners = [events, new Worker("versions", () => VERSION, { connection: {} })];

await globalThis.io?.close();
const io = globalThis.io = new Server(createServer(), { adapter: createAdapter(cluster) });
io.on("version", (respond) => respond(VERSION));

async function increment(store) {
  const count = Number(await store.get("k") ?? 0) + 1;
  await store.set("k", String(count));
  return count;
}

/** After one call for each save, every result is the version. */
export async function use() {
  await io.sockets.adapter.serverCount();
  return {
    limiter: (await limiters[0].increment("k")).totalHits,
    limiterOfPromise: (await limiters[1].increment("k")).totalHits,
    flexible: (await flexible.consume("k")).consumedPoints,
    throttler: (await throttler.increment("k", HOUR_MS, 100, 0, "default")).totalHits,
    auth: await increment(auth),
    keyv: await increment(keyv),
    unstorage: await increment(storage),
    session: await increment({
      get: async (id) => (await promisify(sessions.get).call(sessions, id))?.count,
      set: (id, count) => promisify(sessions.set).call(sessions, id, { cookie: {}, count }),
    }),
    bullmq: await (await queue.add("job", {})).waitUntilFinished(events),
  };
}
