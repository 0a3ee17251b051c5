// deno-lint-ignore-file no-console
/**
 * `deno task etcd:failures [--only WORD]`: three members write to a store while a three-node etcd
 * is killed, paused, slowed, compacted, filled, restored and wiped. Needs `etcd` and `etcdctl`, and
 * about two minutes. Exit codes: 0 success, 1 failure, 2 usage error.
 */
import { assert, assertEquals, assertMatch } from "@std/assert";
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { Members, settled } from "../../cluster/coordination/external/_harness.ts";
import {
  LONG_MS,
  outage,
  runFailures,
  spreads,
} from "../../cluster/coordination/external/_harness_failures.ts";
import { Witness } from "../../cluster/coordination/external/_harness_witness.ts";
import type { Cluster } from "../../cluster/mod.ts";
import {
  eventually,
  needsEtcd,
  startEtcd,
  type TestEtcd,
} from "../../cluster/coordination/etcd/client/_harness.ts";
import { slowWrites } from "../../cluster/coordination/etcd/client/_harness_slow.ts";
import { EtcdGateway } from "../../cluster/coordination/etcd/client/gateway.ts";
import { help, parseOrExit, usage } from "../usage.ts";

interface Trial {
  readonly etcd: TestEtcd;
  readonly members: Members;
  readonly all: readonly Cluster[];
  readonly witness: Witness;
}

/** Each resolves with a log line of the members, once etcd has recovered. */
const FAILURES: Readonly<Record<string, (trial: Trial) => Promise<string>>> = {
  async "its leader is killed"({ etcd, members, all, witness }) {
    await etcd.kill(await etcd.leader());
    await spreads(all);
    await etcd.start();
    assertEquals(witness.downs, []);
    return await members.logged(/etcd has elected a leader/);
  },
  async "its leader is killed under short leases"({ etcd }) {
    await using members = new Members({ endpoints: etcd.endpoints });
    const before = await members.join("l", { partitions: 4 });
    const short = await Promise.all(
      ["m", "n"].map((name) => members.join(name, {}, { leaseMs: 500 })),
    );
    await before.store("s").set("key", "kept");
    const line = await members.logged(/[mn]: is the controller now/);
    await before.close();
    await etcd.kill(await etcd.leader());
    assertEquals(await short[0]!.store("s").get("key"), "kept");
    await spreads(short);
    await etcd.start();
    await settled(short);
    return line;
  },
  async "its leader is frozen, and wakes"({ etcd, members, all, witness }) {
    const frozen = await etcd.leader();
    const { endpoints } = etcd;
    const first = await members.join(
      "d",
      { weight: 0 },
      { endpoints: [endpoints[frozen]!, ...endpoints] },
    );
    etcd.signal("SIGSTOP", frozen);
    await Promise.all([spreads([...all, first]), delay(LONG_MS)]);
    etcd.signal("SIGCONT");
    await spreads(all);
    assertEquals(witness.downs, []);
    await first.close();
    return await members.logged(/d: failed over to .*silent for/);
  },
  async "all of it is paused"(trial) {
    trial.etcd.signal("SIGSTOP");
    return await outage(trial, /does not answer.*silent for/, () => trial.etcd.signal("SIGCONT"));
  },
  async "it has no majority"(trial) {
    await trial.etcd.kill(0, 1);
    return await outage(trial, /has no leader: most of its members/, () => trial.etcd.start());
  },
  async "all of it is killed"(trial) {
    await trial.etcd.kill();
    return await outage(trial, /does not answer: start it/, () => trial.etcd.start());
  },
  async "its writes take 2.3 s, and the controller changes"({ etcd }) {
    let delayMs = 0;
    using slow = await slowWrites(etcd.endpoints[0]!, () => delayMs);
    await using members = new Members({ endpoints: [slow.url] });
    const first = await members.join("j", { partitions: 4 });
    const second = await members.join("k");
    await settled([first, second]);
    delayMs = 2_300;
    await first.close();
    await eventually(
      () => assert(second.partitions.every(({ id }) => second.isLeader(id))),
      90_000,
    );
    await spreads([second]);
    delayMs = 0;
    return await members.logged(/k: is the controller now/);
  },
  async "its history is compacted while a watch is away"({ etcd, members, all }) {
    const only = (await etcd.leader() + 1) % 3;
    const away = await members.join("e", { weight: 0 }, { endpoints: [etcd.endpoints[only]!] });
    await etcd.kill(only);
    await spreads(all);
    await all[0]!.setting("missed").set(true);
    await etcd.compact();
    await etcd.start();
    await eventually(() => assert(away.setting("missed").value && away.health.ready));
    await away.close();
    return await members.logged(/e: reads everything again, as .* has compacted its history/);
  },
  async "its storage is full"({ etcd, members, all, witness }) {
    await fill(etcd);
    const change = all[1]!.setting("waited").set(true).catch((error) => error);
    await delay(LONG_MS);
    await witness.writes(); // partition leaders keep serving
    await eventually(() => {
      for (const { health } of all) {
        assertEquals([health.status, health.ready], ["degraded", true]);
        assertMatch(health.reasons.join(), /is full/);
      }
    });
    await etcd.ctl("del", "--prefix", "/ballast/");
    await etcd.compact();
    await etcd.ctl("defrag");
    await etcd.ctl("alarm", "disarm");
    const error = await change;
    assert(error === undefined || error.outcome === "unknown", error);
    await spreads(all);
    assertEquals(witness.downs, []);
    return await members.logged(/is full.*compact, defrag and alarm disarm/);
  },
  async "it is restored from a backup"(trial) {
    await trial.etcd.backUp();
    // Partitions move away and back, so that the backup names replicas that are gone.
    const guest = await trial.members.join("f");
    await settled([...trial.all, guest]);
    await guest.close();
    return await loss(trial, () => trial.etcd.restore());
  },
  "it comes back empty": (trial) => loss(trial, () => trial.etcd.wipe()),
  async "keys are deleted, and a newcomer comes before the members"({ etcd }) {
    const only = (await etcd.leader() + 1) % 3;
    await using members = new Members({ endpoints: etcd.endpoints });
    const old = await members.join("h", { partitions: 4 }, { endpoints: [etcd.endpoints[only]!] });
    await old.store("s").set("key", "kept");
    await etcd.kill(only);
    await delay(1_000); // a cluster's age has a resolution of one second
    await etcd.ctl("del", "--prefix", members.prefix);
    const newcomer = await members.join("i", { partitions: 4 });
    await newcomer.store("s").set("key", "of another cluster");
    await etcd.start();
    await settled([old, newcomer]);
    assertEquals(await newcomer.store("s").get("key"), "kept");
    return await members.logged(/i: gives up the cluster/);
  },
};

async function loss({ etcd, members, all }: Trial, lose: () => Promise<void>): Promise<string> {
  const value = await spreads(all);
  await lose();
  await etcd.start();
  await members.logged(/wrote the newest state that a member knew back/);
  const newcomer = await members.join("g", { weight: 0 });
  assertEquals(newcomer.setting("probe").value, value);
  await newcomer.close();
  return await members.logged(/etcd has lost changes.*restored from a backup/);
}

async function fill({ endpoints }: TestEtcd): Promise<void> {
  const gateway = new EtcdGateway({ endpoints, timeoutMs: 5_000 });
  const swap = { expected: undefined, value: new Uint8Array(1_000_000), changes: [] };
  for (let count = 0; count < 100; count++) {
    const error = await gateway.swap(
      { ...swap, key: `/ballast/${count}` },
      AbortSignal.timeout(30_000),
    )
      .catch((error) => error);
    if (error.reason === "full") return;
  }
  throw new Error("etcd did not reach its storage quota");
}

/**
 * Injects the failures into one cluster, without a restart. Returns the number that passed before
 * the first error.
 *
 * @returns How many passed before the first that did not.
 */
async function injectFailures(names: readonly string[]): Promise<number> {
  await using etcd = await startEtcd({ members: 3, flags: ["--quota-backend-bytes=8388608"] });
  const { endpoints } = etcd;
  const members = new Members({ endpoints });
  const all = await Promise.all(
    ["a", "b", "c"].map((name, at) =>
      members.join(name, { partitions: 12 }, { endpoints: [endpoints[at]!, ...endpoints] })
    ),
  );
  await settled(all);
  const witness = new Witness(all);
  await witness.writes();
  const trial = { etcd, members, all, witness };
  return await runFailures("etcd:failures", names, trial, (name) => FAILURES[name]!(trial));
}

help(import.meta.url);
const ACTION = "inject etcd failures";
const { only = "" } =
  parseOrExit(ACTION, () => parseArgs({ options: { only: { type: "string" } } })).values;
const names = Object.keys(FAILURES).filter((name) => name.includes(only));
const { skip } = needsEtcd();
if (skip || names.length === 0) {
  usage(
    `Cannot ${ACTION} as it ${
      skip || `has only these scenarios: ${Object.keys(FAILURES).join("; ")}`
    }`,
  );
}
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1)); // ends etcd
const passed = await Promise.race([injectFailures(names), delay(600_000, 0)]);
console.log(`etcd:failures: ${passed} passed, ${names.length - passed} failed`);
process.exit(passed === names.length ? 0 : 1);
