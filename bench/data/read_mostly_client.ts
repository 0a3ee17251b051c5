/** An application that mostly reads: from its own member, or from Redis through ioredis with automatic pipelining. */
import { serveCalls } from "../../tests/support/remote.ts";
import { cluster, member } from "../../tests/support/store_member.ts";
import { requirePeer } from "../redis_packages/packages.ts";
import { flatOut, KEYS, VALUE } from "./load.ts";
import { type Backend, serveSessionRoute } from "./session_route.ts";

const TTL_MS = 3_600_000;
let backend: Backend;

export const functions = {
  async join(port: number, seeds: readonly number[], secret: string) {
    await member.join({ port, seeds, secret });
    await member.settled(seeds.length);
    backend = cluster.store("load", { ttlMs: TTL_MS });
  },
  connect(port: number) {
    const { Redis } = requirePeer("ioredis");
    const redis = new Redis(port, "127.0.0.1", { enableAutoPipelining: true });
    backend = {
      get: (key) => redis.get(key),
      set: (key, value) => redis.set(key, value, "PX", TTL_MS),
    };
  },
  async fill() {
    await Promise.all(KEYS.map((key) => backend.set(key, VALUE)));
  },
  mix: (callers: number, ms: number) =>
    flatOut(
      callers,
      ms,
      (key) => Math.random() < 0.05 ? backend.set(key, VALUE) : backend.get(key),
    ),
  serve: (port: number) => serveSessionRoute(port, backend),
};

serveCalls(functions);
