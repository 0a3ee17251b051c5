// The same application on Redis, for comparison. `deno task bench:app` installs these packages, apart
// from the repository's own, and runs it.
import process from "node:process";
import { requirePeer as require } from "../../bench/redis_packages/packages.ts";
import { serve } from "./app.ts";

const { default: KeyvRedis } = require("@keyv/redis");
const { createAdapter } = require("@socket.io/redis-adapter");
const { Queue, Worker } = require("bullmq");
const { RedisStore: SessionStore } = require("./node_modules/connect-redis/dist/connect-redis.js"); // ESM only
const { RedisStore: RateLimitStore } = require("rate-limit-redis");
const { createClient } = require("redis");

const url = process.env.REDIS_URL ?? "redis://127.0.0.1:6379";
const commandOptions = { timeout: undefined }; // saves a timer for each command
const client = await createClient({ url, commandOptions }).connect();
const subscriber = await client.duplicate().connect();
const sendCommand = (...command: string[]) => client.sendCommand(command);

await serve({
  sessions: new SessionStore({ client }),
  cache: new KeyvRedis(client),
  results: new KeyvRedis(client),
  socketAdapter: createAdapter(client, subscriber),
  limits: (name) => new RateLimitStore({ sendCommand, prefix: `${name}:` }),
  tasks<T>(name: string, handle: (data: T) => Promise<void>) {
    const connection = { url };
    const tasks = new Queue(name, { connection });
    new Worker(name, ({ data }: { data: T }) => handle(data), { connection, concurrency: 10 });
    return (data: T) => tasks.add(name, data, { attempts: 5, removeOnComplete: true });
  },
});
