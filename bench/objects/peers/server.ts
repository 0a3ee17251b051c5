/** A server of a `Fleet` that does with Redis what `../member.ts` does by itself. */
import { appendFileSync } from "node:fs";
import { createServer } from "node:http";
import process from "node:process";
import type { Settings } from "../fleet.ts";
import { loadCommands } from "../load.ts";
import { requirePeer } from "./packages.ts";
import { serveCalls } from "../../../tests/support/remote.ts";

const { name, port, databasePort }: Settings = JSON.parse(process.env.SETTINGS!);
const host = "127.0.0.1";
const connection = { host, port: databasePort };
const redis = new (requirePeer("ioredis").Redis)(connection);
/** The time to live of a lock is our default lease. */
const TTL_MS = 2_500;
const redlock = new (requirePeer("redlock"))([redis], {
  retryCount: -1,
  retryDelay: 10,
  retryJitter: 10,
});
const limiter = new (requirePeer("rate-limiter-flexible").RateLimiterRedis)({
  storeClient: redis,
  points: 1e9,
  duration: 60,
});

interface IoSocket {
  readonly handshake: { readonly query: { readonly room: string } };
  join(room: string): void;
  on(event: string, listener: (data: string) => void): void;
}

serveCalls({
  settled: () => redis.ping(),
  ready: () => redis.ping(),
  ...loadCommands(name, {
    lock: async (key) => void await (await redlock.lock(`lock ${key}`, TTL_MS)).unlock(),
    limit: (key) => limiter.consume(key),
    write: (key) => redis.set(key, "1"),
  }),
  hold: async (key: string) => void await redlock.lock(`lock ${key}`, TTL_MS),
  async socketIo() {
    const server = createServer();
    const adapter = requirePeer("@socket.io/redis-adapter").createAdapter(redis, redis.duplicate());
    const io = new (requirePeer("socket.io").Server)(server, { adapter });
    io.on("connection", (socket: IoSocket) => {
      const { room } = socket.handshake.query;
      socket.join(room);
      socket.on("m", (data) => io.to(room).emit("m", data));
    });
    await new Promise<void>((resolve) => server.listen(port, host, resolve));
  },
  async hocuspocus() {
    const extensions = [new (requirePeer("@hocuspocus/extension-redis").Redis)(connection)];
    const { Server } = requirePeer("@hocuspocus/server");
    await new Server({ name, port, address: host, quiet: true, extensions }).listen();
  },
  async schedule(file: string) {
    const { Queue, Worker } = requirePeer("bullmq");
    await new Queue("tick", { connection }).upsertJobScheduler("tick", { pattern: "* * * * * *" });
    const run = ({ id }: { readonly id: string }) =>
      Promise.resolve(appendFileSync(file, `${id.split(":").at(-1)} ${Date.now()}\n`));
    const worker = new Worker("tick", run, { connection });
    process.on("SIGTERM", () => worker.close().then(() => process.exit()));
  },
});
