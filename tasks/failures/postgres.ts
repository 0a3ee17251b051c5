// deno-lint-ignore-file no-console
/**
 * `deno task postgres:failures [--only WORD] [--kills N]`: three members write to a store while a real PostgreSQL
 * is restarted, paused, blocked, restored and emptied; then one of two members is killed. The
 * trials named `persist` deploy and kill processes that keep their data in it. `--kills N` runs only
 * the one that kills all members, N times. Needs PostgreSQL and PgBouncer, and about two minutes.
 * Exit codes: 0 success, 1 failure, 2 usage error.
 */
import { assert, assertEquals } from "@std/assert";
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { type Cluster, postgres, type PostgresOptions } from "../../cluster/mod.ts";
import { eventually } from "../../cluster/coordination/etcd/client/_harness.ts";
import { decides, Members, settled } from "../../cluster/coordination/external/_harness.ts";
import {
  outage,
  runFailures,
  spreads,
} from "../../cluster/coordination/external/_harness_failures.ts";
import { Witness } from "../../cluster/coordination/external/_harness_witness.ts";
import {
  needsPostgres,
  startPostgres,
  type TestPostgres,
} from "../../cluster/coordination/postgres/_harness.ts";
import { help, integerFlag, parseOrExit, usage } from "../usage.ts";
import { endProgramsAtExit, thisRuntime } from "../../tests/support/program.ts";
import { startRemote } from "../../tests/support/remote.ts";
import type { member } from "../../tests/support/store_member.ts";
import { KILLS, runTrials, TRIALS } from "./persistence/trials.ts";

interface Trial {
  readonly server: TestPostgres;
  readonly members: Members<PostgresOptions>;
  readonly all: readonly Cluster[];
  readonly witness: Witness;
}

const LEASE_MS = 2_500;

/** Each resolves with a line to print, once PostgreSQL works again. */
const FAILURES: Readonly<Record<string, (trial: Trial) => Promise<string>>> = {
  async "it closes all connections"({ server, all, witness }) {
    const held = leaderships(all);
    const closed = await server.sql(`SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity
      WHERE backend_type = 'client backend' AND pid <> pg_backend_pid()`);
    await Promise.all([spreads(all), delay(LEASE_MS)]);
    assertEquals([held.filter(({ aborted }) => aborted).length, witness.downs], [0, []]);
    return `no leader stepped down for ${closed} connections`;
  },
  async "it crashes and restarts"(trial) {
    await trial.server.stop("SIGQUIT");
    return await outage(trial, /PostgreSQL (does not answer|gives no)/, () => trial.server.start());
  },
  "it is paused"(trial) {
    trial.server.signal("SIGSTOP");
    return outage(trial, /may be paused/, () => trial.server.signal("SIGCONT"));
  },
  async "commits wait for a missing synchronous standby"({ server, members, all, witness }) {
    const require = async (names: string) => {
      await server.sql(`ALTER SYSTEM SET synchronous_standby_names = '${names}'`);
      await server.sql("SELECT pg_reload_conf()");
    };
    const held = leaderships(all);
    await require("missing");
    const line = await members.logged(/^\w: PostgreSQL/);
    await Promise.all([witness.writes(), delay(LEASE_MS)]);
    assertEquals(held.filter(({ aborted }) => aborted).length, 0);
    await require("");
    await spreads(all);
    assertEquals(witness.downs, []);
    return line;
  },
  "it is restored from a backup": (trial) =>
    restore(trial, async () => {
      await trial.server.restore();
      await delay(LEASE_MS);
      await trial.server.start();
    }),
  "a standby that lags is promoted": (trial) =>
    restore(trial, async () => {
      await trial.server.restore({ standby: true });
      await trial.server.start();
      await trial.members.logged(/is a standby/);
      await eventually(() => assertEquals(leaderships(trial.all), []));
      await trial.server.sql("SELECT pg_promote()");
    }),
  "the table is dropped": (trial) => loss(trial, () => trial.server.sql("DROP TABLE ck_cluster")),
  "one of two members is killed: the controller": ({ server }) => killOneOfTwo(server, true),
  "one of two members is killed: the other": ({ server }) => killOneOfTwo(server, false),
};

function leaderships(all: readonly Cluster[]): readonly AbortSignal[] {
  return all.flatMap((one) => one.partitions.flatMap(({ id }) => one.leadership(id)?.signal ?? []));
}

async function restore(trial: Trial, startFromBackup: () => Promise<void>): Promise<string> {
  await trial.server.backUp();
  // Partitions move away and back, so that the backup names replicas that are gone.
  const guest = await trial.members.join("f");
  await settled([...trial.all, guest]);
  await guest.close();
  return await loss(trial, () => trial.server.stop().then(startFromBackup));
}

async function loss({ members, all }: Trial, lose: () => Promise<unknown>): Promise<string> {
  const value = await spreads(all);
  await lose();
  const line = await members.logged(/wrote the newest state that a member knew back/);
  const newcomer = await members.join("g", { weight: 0 });
  assertEquals(newcomer.setting("probe").value, value);
  await newcomer.close();
  return line;
}

/** The first member to start is the controller. */
async function killOneOfTwo(server: TestPostgres, killsController: boolean): Promise<string> {
  const pool = await server.pool({ connectionString: server.bouncerUrl });
  await using members = new Members<PostgresOptions>({ pool }, postgres);
  const join = () => members.join("survivor", { minReplicas: 1 });
  const first = killsController ? undefined : await join();
  const program = new URL("../../tests/support/store_member_main.ts", import.meta.url);
  const victim = startRemote<typeof member>(thisRuntime(), program);
  await victim.call("join", {
    port: 0,
    seeds: [],
    postgresUrl: server.bouncerUrl,
    options: { name: "victim", clusterName: members.clusterName, minReplicas: 1 },
  });
  const survivor = first ?? await join();
  const store = survivor.store<number>("s");
  const keys = Array.from({ length: 500 }, (_, at) => `key ${at}`);
  await Promise.all(keys.map((key) => store.set(key, 1)));
  await eventually(() =>
    assertEquals([leaderships([survivor]).length, survivor.health.reasons], [32, []])
  );
  assertEquals(decides(survivor), !killsController);

  const killedMs = performance.now();
  victim.signal("SIGKILL");
  const counts = await Promise.all(keys.map((key) => store.increment(key)));
  const tookMs = Math.round(performance.now() - killedMs);
  assertEquals(
    [new Set(counts.map(({ value }) => value)), survivor.health.ready],
    [new Set([2]), true],
  );
  assert(tookMs <= 2 * LEASE_MS, `the survivor took ${tookMs} ms`);
  await survivor.remove("victim");
  return `the survivor had written every key after ${tookMs} ms`;
}

/** One cluster meets all failures, without a restart. Member `b` connects through PgBouncer. */
async function meet(names: readonly string[]): Promise<number> {
  if (names.length === 0) return 0;
  await using server = await startPostgres();
  const pool = await server.pool();
  await pool.query("SELECT 1"); // like an application's, this pool has no listener for errors
  const bounced = await server.pool({ connectionString: server.bouncerUrl });
  const members = new Members<PostgresOptions>({ pool }, postgres);
  const all = await Promise.all(
    ["a", "b", "c"].map((name) =>
      members.join(name, { partitions: 12 }, { pool: name === "b" ? bounced : pool })
    ),
  );
  await settled(all);
  const trial = { server, members, all, witness: new Witness(all) };
  await trial.witness.writes();
  return await runFailures("postgres:failures", names, trial, (name) => FAILURES[name]!(trial));
}

help(import.meta.url);
const ACTION = "try failures of PostgreSQL";
const { kills, only = kills === undefined ? "" : KILLS } = parseOrExit(
  ACTION,
  () => parseArgs({ options: { only: { type: "string" }, kills: { type: "string" } } }),
).values;
const killCount = integerFlag(ACTION, "kills", kills ?? "2", 1);
const known = Object.keys({ ...FAILURES, ...TRIALS });
const names = known.filter((name) => name.includes(only));
const { skip } = needsPostgres();
if (skip || names.length === 0) {
  usage(`Cannot ${ACTION} as it ${skip || `has only these: ${known.join("; ")}`}`);
}
endProgramsAtExit();
const run = async () =>
  await runTrials(names.filter((name) => name in TRIALS), killCount) +
  await meet(names.filter((name) => name in FAILURES));
const passed = await Promise.race([run(), delay(600_000 + 30_000 * killCount, 0)]);
console.log(`postgres:failures: ${passed} passed, ${names.length - passed} failed`);
process.exit(passed === names.length ? 0 : 1);
