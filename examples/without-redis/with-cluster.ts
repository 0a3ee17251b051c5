// The copies keep their shared state themselves. `deno task demo:app` starts three.
import { Cluster } from "@ck/cluster";
import { sessionStore } from "@ck/cluster/adapters/express-session";
import { keyvStore } from "@ck/cluster/adapters/keyv";
import { rateLimitStore } from "@ck/cluster/adapters/rate-limit";
import { createAdapter } from "@ck/cluster/adapters/socket.io";
import { queue } from "@ck/cluster/messaging";
import { serve } from "./app.ts";

const cluster = await Cluster.join();

await serve({
  sessions: sessionStore(cluster),
  cache: keyvStore(cluster, { name: "cache", evict: "lru", from: "nearest" }),
  results: keyvStore(cluster),
  socketAdapter: createAdapter(cluster),
  limits: (name) => rateLimitStore(cluster, { name }),
  tasks<T>(name: string, handle: (data: T) => Promise<void>) {
    const tasks = queue<T>(cluster, name);
    tasks.work(({ data }) => handle(data), { concurrency: 10 });
    return (data: T) => tasks.add(data);
  },
});
