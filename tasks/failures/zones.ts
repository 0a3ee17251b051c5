// deno-lint-ignore-file no-console
/**
 * `deno task zones:failures [--only raft|etcd|postgres]`: nine processes in three zones lose two in one
 * zone, then their controller, then that zone, which returns with one member. No write may be refused or lost.
 * Needs etcd, PostgreSQL and PgBouncer, and about nine minutes.
 * Exit codes: 0 success, 1 failure, 2 usage error.
 */
import { assert, assertEquals } from "@std/assert";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { eventually, startEtcd } from "../../cluster/coordination/etcd/client/_harness.ts";
import { startPostgres } from "../../cluster/coordination/postgres/_harness.ts";
import { freePorts } from "../../tests/_free_ports.ts";
import { endProgramsAtExit, thisRuntime } from "../../tests/support/program.ts";
import { type Remote, startRemote } from "../../tests/support/remote.ts";
import type { member, MemberStart } from "../../tests/support/store_member.ts";
import { choice, help, parseOrExit } from "../usage.ts";

const ACTION = "run the trials of zones";
const STRATEGIES = ["raft", "etcd", "postgres"] as const;
const NAMES = ["a1", "a2", "a3", "b1", "b2", "b3", "c1", "c2", "c3"];
/** Longer than the controller waits before it raises a limit. */
const QUIET_MS = 35_000;
const MEMBER = new URL("../../tests/support/store_member_main.ts", import.meta.url);
const VALUE = "x".repeat(4_000);

/** A batch takes about a tenth of one member's budget. */
const keysOf = (batch: number) => Array.from({ length: 50 }, (_, i) => `${batch}:${i}`);

async function runTrial(
  backend: Pick<MemberStart, "etcdEndpoints" | "postgresUrl">,
): Promise<void> {
  const ports = await freePorts(NAMES.length);
  const running = new Map<string, Remote<typeof member>>();
  const first = () => running.values().next().value!;
  let batches = 0;

  async function start(name: string): Promise<void> {
    running.set(name, startRemote(thisRuntime(), MEMBER));
    await running.get(name)!.call("join", {
      ...backend,
      port: ports[NAMES.indexOf(name)]!,
      seeds: backend.etcdEndpoints || backend.postgresUrl ? [] : ports.slice(0, 3),
      partitions: 24,
      maxDataBytes: 2 ** 21,
      options: { name, zone: name[0]!, clusterName: "zones", probationMs: 0, evictAfterMs: 15_000 },
    });
  }
  async function kill(name: string): Promise<void> {
    await running.get(name)![Symbol.asyncDispose]();
    running.delete(name);
  }
  async function leave(name: string): Promise<void> {
    await running.get(name)!.call("leave");
    await kill(name);
  }
  async function write(count: number): Promise<void> {
    for (let i = 0; i < count; i++) {
      await Promise.all(keysOf(batches++).map((key) => first().call("set", key, VALUE)));
    }
  }
  /** Waits for a stable placement whose least spread partition has this many zones, and reads all data. */
  async function expectZones(zones: number, step: string): Promise<string[][]> {
    const replicas = await eventually(async () => {
      const { replicas, reasons } = await first().call("view");
      assertEquals(new Set(replicas.flat()), new Set(running.keys()), `${reasons}`);
      assert(replicas.every(({ length }) => length === 3));
      assertEquals(
        Math.min(...replicas.map((all) => new Set(all.map(([zone]) => zone)).size)),
        zones,
      );
      assertEquals(reasons.join().includes('add members to zone "c"'), zones === 2, `${reasons}`);
      await delay(3_000);
      assertEquals((await first().call("view")).replicas, replicas);
      return replicas;
    }, 4 * QUIET_MS);
    for (let batch = 0; batch < batches; batch++) {
      const values = await Promise.all(keysOf(batch).map((key) => first().call("get", key)));
      assert(values.every((value) => value === VALUE));
    }
    const held = replicas.filter((all) => all.includes("c1")).length;
    console.log(`  ${step}: c1 holds ${held} of ${replicas.length} partitions`);
    return replicas;
  }

  await Promise.all(NAMES.map(start));
  await expectZones(3, "equal zones");
  await write(12);
  await leave("c2");
  await kill("c3");
  await expectZones(2, "c2 has left and c3 has crashed");
  await write(1);

  const controller = (await first().call("view")).controller!;
  await kill(controller);
  await start(controller);
  const placement = await expectZones(2, `the controller ${controller} has restarted`);
  await delay(QUIET_MS);
  assertEquals((await first().call("view")).replicas, placement);

  await first().call("clear");
  batches = 0;
  await expectZones(3, "the data is deleted");
  await leave("c1");
  await write(11);
  await start("c1");
  await expectZones(2, "c1 is the first member of its zone");
  await write(7);
  await expectZones(2, "the data has grown in a burst");
  await Promise.all(["c2", "c3"].map(start));
  await expectZones(3, "the zone has its members back");
  await Promise.all(NAMES.map(kill));
}

help(import.meta.url);
const { only } =
  parseOrExit(ACTION, () => parseArgs({ options: { only: { type: "string" } } })).values;
const strategies = only === undefined ? STRATEGIES : [choice(ACTION, "only", only, STRATEGIES)];
endProgramsAtExit();
for (const strategy of strategies) {
  console.log(`${strategy}()`);
  await using etcd = strategy === "etcd" ? await startEtcd() : undefined;
  await using postgres = strategy === "postgres" ? await startPostgres() : undefined;
  await runTrial({ etcdEndpoints: etcd?.endpoints, postgresUrl: postgres?.url });
}
console.log(`zones:failures: ${strategies.length} passed, 0 failed`);
