/** Persistence in one PostgreSQL with fsync, and its traffic. */
import { setTimeout } from "node:timers/promises";
import { Relay } from "../../cluster/coordination/external/_harness_relay.ts";
import { startPostgres } from "../../cluster/coordination/postgres/_harness.ts";
import { type Remote, startRemote } from "../../tests/support/remote.ts";
import { type Bench, type Rows, together, WARM_MS } from "./harness.ts";
import type { functions } from "./postgres_member.ts";

type Process = Remote<typeof functions>;
type Processes = readonly Process[] & AsyncDisposable;

const LEASE_MS = 2_500;
/** Data statements, apart from the check of the heads once a lease. */
const STATEMENTS = 'postgres_operations_total.*op="data_(?!verify)';

const sum = async (all: readonly Process[], read: (one: Process) => Promise<number> | number) =>
  (await Promise.all(all.map(read))).reduce((a, b) => a + b);

function spawn({ command }: Bench, count: number): Processes {
  const all = Array.from(
    { length: count },
    () => startRemote<typeof functions>(command, new URL("./postgres_member.ts", import.meta.url)),
  );
  return Object.assign(all, {
    [Symbol.asyncDispose]: async () => void await Promise.all(all.map((one) => one.end())),
  });
}

async function join(
  all: Processes,
  { url }: { readonly url: string },
  secret: string = "",
): Promise<void> {
  await Promise.all(all.map((one) => one.call("join", url, secret)));
  await Promise.all(all.map((one) => one.call("settled", all.length)));
}

async function rate(
  all: Processes,
  kind: "set" | "upsert",
  callers: number,
  ms: number,
): Promise<number> {
  const some = all.slice(0, callers);
  return (await together(some.map((one) => one.call("run", kind, callers / some.length, ms))))[
    "a second"
  ]!;
}

/** Durable writes of three members, beside one upsert for each write from the same processes. */
export async function postgresWrites(bench: Bench): Promise<Rows> {
  await using server = await startPostgres({ fsync: true });
  await using all = spawn(bench, 3);
  await server.sql(
    'CREATE TABLE plain (key text COLLATE "C" PRIMARY KEY, value text) WITH (fillfactor = 70)',
  );
  await join(all, server, crypto.randomUUID());
  await rate(all, "upsert", 600, WARM_MS / 2);
  for (const callers of [600, 24]) await rate(all, "set", callers, WARM_MS);
  const measure = async (kind: "set" | "upsert", callers: number) => {
    const read = async () =>
      [
        await sum(all, (one) => one.call("metric", STATEMENTS)),
        server.cpuMs + await sum(all, (one) => one.cpuMs),
      ] as const;
    const [before, perSecond, after] = [
      await read(),
      await rate(all, kind, callers, bench.ms),
      await read(),
    ];
    const count = perSecond * bench.ms / 1_000;
    return {
      perSecond,
      grouped: count / (after[0] - before[0]),
      cpuUs: 1_000 * (after[1] - before[1]) / count,
    };
  };
  const rows: Rows = {};
  for (const callers of [600, 24, 1]) {
    const [ours, plain] = [await measure("set", callers), await measure("upsert", callers)];
    rows[`callers: ${callers}`] = {
      "`persist`, a second": ours.perSecond,
      "upserts a second": plain.perSecond,
      "ratio, %": 100 * ours.perSecond / plain.perSecond,
      "writes a statement": ours.grouped,
      "CPU a write, µs": ours.cpuUs,
      "CPU an upsert, µs": plain.cpuUs,
    };
  }
  return rows;
}

/** The traffic of idle members with `persist`, through a counting proxy. It includes no headers of TCP, IP or TLS. */
export async function postgresIdle(bench: Bench): Promise<Rows> {
  const rows: Rows = {};
  for (const way of ["direct", "PgBouncer"]) {
    for (const members of [1, 3]) {
      await using server = await startPostgres();
      using relay = await Relay.to(way === "direct" ? server.url : server.bouncerUrl);
      await using all = spawn(bench, members);
      await join(all, relay, "its hash is part of each heartbeat");
      await all[0]!.call("fill", 1_000);
      const read = async () => ({
        version: await all[0]!.call("version"),
        ...relay.bytes,
        chunks: relay.chunks,
        atMs: performance.now(),
      });
      let start, before, after;
      // Members poll faster for a while after a change of the state.
      do {
        start = await read();
        before = await setTimeout(LEASE_MS).then(read);
        after = await setTimeout(bench.ms).then(read);
      } while (start.version !== after.version);
      const perSecond = (name: "up" | "down" | "chunks") =>
        1_000 * (after[name] - before[name]) / (after.atMs - before.atMs) / members;
      rows[`${way}, members: ${members}`] = {
        "MB a day for each member": (perSecond("up") + perSecond("down")) * 86_400 / 1e6,
        "of those from PostgreSQL": perSecond("down") * 86_400 / 1e6,
        "round trips a second": perSecond("chunks") / 2,
      };
    }
  }
  return rows;
}
