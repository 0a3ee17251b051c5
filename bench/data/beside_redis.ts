import { startRemote } from "../../tests/support/remote.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { type Bench, Members, type Rows, together, WARM_MS } from "./bench.ts";
import type { Done } from "./load.ts";
import type { functions } from "./model.ts";
import { startRedis } from "./redis.ts";

/** Three members that call themselves, a model of their messages, and three clients of Redis with two replicas. */
export async function besideRedis(bench: Bench, onDisk: boolean): Promise<Rows> {
  return {
    ...await store(bench, onDisk),
    ...!onDisk && await model(bench),
    ...await redis(bench, onDisk),
  };
}

/** Calls a second with many callers, with eight in each process, and with one in all. */
async function rates<P>(
  { callers, ms }: Bench,
  processes: readonly P[],
  call: (process: P, callers: number, ms: number) => Promise<Done>,
): Promise<Rows[string]> {
  const rate = async (some: readonly P[], callers: number, ms: number) =>
    (await together(some.map((one) => call(one, callers, ms))))["a second"]!;
  await rate(processes, callers, WARM_MS);
  return {
    [`${3 * callers} callers`]: await rate(processes, callers, ms),
    "24 callers": await rate(processes, 8, ms),
    "one caller": await rate(processes.slice(0, 1), 1, ms),
  };
}

async function store(bench: Bench, onDisk: boolean): Promise<Rows> {
  await using members = new Members(bench, onDisk ? { dir: await Deno.makeTempDir() } : {});
  await members.add(3);
  return { "`set`": await rates(bench, members.all, (one, ...load) => one.call("write", ...load)) };
}

async function model(bench: Bench): Promise<Rows> {
  const ports = await freePorts(3);
  const program = new URL("./model.ts", import.meta.url);
  const all = ports.map(() => startRemote<typeof functions>(bench.command, program));
  try {
    await Promise.all(all.map((one, i) => one.call("listen", i, ports[i]!)));
    await Promise.all(all.map((one) => one.call("connect", ports)));
    return { model: await rates(bench, all, (one, ...load) => one.call("write", ...load)) };
  } finally {
    await Promise.all(all.map((one) => one.end()));
  }
}

async function redis(bench: Bench, onDisk: boolean): Promise<Rows> {
  await using servers = await startRedis(bench, onDisk);
  return {
    "Redis: `SET`, `WAIT 2`": await rates(
      bench,
      servers.clients,
      (one, ...load) => one.call("write", ...load),
    ),
  };
}

/** Reads from a replica: the member's own, or one of Redis. */
export async function reads(bench: Bench): Promise<Rows> {
  await using members = new Members(bench);
  await members.add(3);
  await Promise.all(members.all.map((one) => one.call("write", bench.callers, WARM_MS)));
  const ours = await rates(bench, members.all, (one, ...load) => one.call("read", ...load));
  await using servers = await startRedis(bench, false);
  return {
    "`get` from the nearest": ours,
    "Redis: `GET` on a replica": await rates(
      bench,
      servers.clients,
      (one, ...load) => one.call("read", ...load),
    ),
  };
}
