import { freePorts } from "../../tests/_free_ports.ts";
import { startRedis } from "../../tests/support/redis.ts";
import { type Remote, startRemote } from "../../tests/support/remote.ts";
import { installPeers } from "../redis_packages/packages.ts";
import { type Bench, type Rows, together, WARM_MS } from "./harness.ts";
import { httpConnection } from "./http_connection.ts";
import { flatOut } from "./load.ts";
import type { functions } from "./read_mostly_client.ts";
import { SESSIONS } from "./session_route.ts";

const CONNECTIONS = 60;

/** Default reads with 5 % writes, and a Hono route, on three processes: as members, and as clients of one Redis. */
export async function readMostly(bench: Bench): Promise<Rows> {
  installPeers();
  const seeds = await freePorts(3);
  const secret = crypto.randomUUID();
  const store = await measure(bench, (one, i) => one.call("join", seeds[i]!, seeds, secret));
  await using redis = await startRedis();
  return { store, Redis: await measure(bench, (one) => one.call("connect", redis.port)) };
}

async function measure(
  { command, ms }: Bench,
  connect: (process: Remote<typeof functions>, index: number) => Promise<unknown>,
): Promise<Rows[string]> {
  const program = new URL("./read_mostly_client.ts", import.meta.url);
  const all = [0, 1, 2].map(() => startRemote<typeof functions>(command, program));
  const mix = async (some: typeof all, callers: number, forMs: number = ms) =>
    (await together(some.map((one) => one.call("mix", callers, forMs))))["a second"]!;
  try {
    await Promise.all(all.map(connect));
    await all[0]!.call("fill");
    await mix(all, 8, WARM_MS); // for the compilers
    const mixed = { "24 callers": await mix(all, 8), "one caller": await mix(all.slice(0, 1), 1) };
    const ports = await freePorts(3);
    await Promise.all(all.map((one, i) => one.call("serve", ports[i]!)));
    const calls = Array.from({ length: CONNECTIONS }, (_, i) => httpConnection(ports[i % 3]!));
    const request = (forMs: number) =>
      flatOut(
        CONNECTIONS,
        forMs,
        (_, number, caller) => calls[caller]!(`GET /${number % SESSIONS}`, 200),
      );
    await request(WARM_MS / 2);
    return { ...mixed, "Hono route": (await request(ms)).perSecond };
  } finally {
    await Promise.all(all.map((one) => one.end()));
  }
}
