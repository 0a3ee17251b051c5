// The copies keep their shared state themselves. `deno task demo:app` starts three.
import { Cluster, postgres } from "@ck/cluster";
import { sessionStore } from "@ck/cluster/adapters/express-session";
import { keyvStore } from "@ck/cluster/adapters/keyv";
import { rateLimitStore } from "@ck/cluster/adapters/rate-limit";
import { createAdapter } from "@ck/cluster/adapters/socket.io";
import { queue } from "@ck/cluster/messaging";
import process from "node:process";
import { serve } from "./app.ts";

// With a database, sessions and tasks also survive the loss of all copies.
const connectionString = process.env.DATABASE_URL;
const cluster = await Cluster.join({
  thread: Boolean(process.env.THREAD), // keeps slow handlers from delaying the other copies
  ...(connectionString &&
    { clusterName: "without-redis", coordination: postgres({ connectionString, persist: true }) }),
});
// The manual's recipes save most writes. A session then expires after 30 to 30.5 idle minutes, and a
// crash can lose the last second of the site-wide limit's counts.
const isTuned = !process.env.ADAPTER_DEFAULTS;

await serve({
  sessions: sessionStore(cluster, isTuned ? { touchAfterMs: 30_000 } : {}),
  cache: keyvStore(cluster, { name: "cache", evict: "lru" }),
  results: keyvStore(cluster),
  socketAdapter: createAdapter(cluster),
  limits: (name) =>
    rateLimitStore(cluster, { name, confirm: isTuned && name === "api" ? "leader" : "all" }),
  tasks<T>(name: string, handle: (data: T) => Promise<void>) {
    const tasks = queue<T>(cluster, name);
    tasks.work(({ data }) => handle(data), { concurrency: 10 });
    return (data: T) => tasks.add(data);
  },
});
