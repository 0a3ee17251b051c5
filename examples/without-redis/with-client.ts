// The copies are clients of three processes of member.ts, so they can start and stop freely.
import { sessionStore } from "@ck/cluster/adapters/express-session";
import { keyvStore } from "@ck/cluster/adapters/keyv";
import { rateLimitStore } from "@ck/cluster/adapters/rate-limit";
import { createAdapter } from "@ck/cluster/adapters/socket.io";
import { createClient } from "@ck/cluster/client";
import process from "node:process";
import { serve } from "./app.ts";

const { CLUSTER_ENDPOINTS = "127.0.0.1:7946", CK_SECRET: secret } = process.env;
const client = await createClient({ endpoints: [CLUSTER_ENDPOINTS], secret, timeoutMs: 30_000 });

await serve({
  sessions: sessionStore(client, { touchAfterMs: 30_000 }),
  cache: keyvStore(client, { name: "cache", evict: "lru" }),
  results: keyvStore(client),
  socketAdapter: createAdapter(client),
  limits: (name) => rateLimitStore(client, { name, confirm: name === "api" ? "leader" : "all" }),
  tasks<T>(name: string, handle: (data: T) => Promise<void>) {
    const tasks = client.queue<T>(name);
    tasks.work(({ data }) => handle(data), { concurrency: 10 });
    return (data: T) => tasks.add(data);
  },
});
