// deno-lint-ignore-file no-console
/**
 * `deno task bench:etcd [--runtime node|bun|deno] [--rounds N]` compares failover with `etcd()` and
 * `raft()`, running all clusters concurrently, and measures an idle cluster's load on etcd. It
 * needs `etcd` and `etcdctl`, and about 45 s per round. `--write-ms N` delays each write and
 * `--lease-ms N` sets the lease; either runs only `etcd()`.
 *
 * @module
 */
import { assert } from "@std/assert";
import { loadavg } from "node:os";
import process from "node:process";
import { setTimeout as lasting } from "node:timers/promises";
import { parseArgs } from "node:util";
import { median } from "../kit/pure/median.ts";
import {
  eventually,
  listenablePorts,
  startEtcd,
  type TestEtcd,
} from "../cluster/coordination/etcd/client/_harness.ts";
import { slowWrites } from "../cluster/coordination/etcd/client/_harness_slow.ts";
import { packages, runtime, type RuntimeName } from "../tasks/runtimes.ts";
import { help, integerFlag, parseOrExit } from "../tasks/usage.ts";
import type { Report } from "./etcd/member.ts";
import { Program } from "../tests/support/program.ts";

const ENDS = [
  ["a member is killed", "SIGKILL", false],
  ["the controller is killed", "SIGKILL", true],
  ["a member closes", "SIGTERM", false],
  ["the controller closes", "SIGTERM", true],
] as const;

help(import.meta.url);
const { values } = parseOrExit("measure", () =>
  parseArgs({
    options: {
      runtime: { type: "string", default: "node" },
      rounds: { type: "string", default: "5" },
      "lease-ms": { type: "string" },
      "write-ms": { type: "string", default: "0" },
    },
  }));
const rounds = integerFlag("measure", "rounds", values.rounds, 1);
const writeMs = integerFlag("measure", "write-ms", values["write-ms"]);
const leaseMs = integerFlag("measure", "lease-ms", values["lease-ms"] ?? "5000", 500);
if (values.runtime !== "deno") await packages();
const binary = await runtime(values.runtime as RuntimeName);

/** It ends with this process. */
function member(port: number, options: object) {
  const child = new Program([
    binary,
    ...values.runtime === "deno" ? ["run", "-A", "--no-check"] : [],
    new URL("./etcd/member.ts", import.meta.url),
    String(port),
    JSON.stringify(options),
  ], { echoErrors: true, onLine: (line) => reports.push(JSON.parse(line)) });
  const reports: Report[] = [{ atMs: 0, leads: 0, decides: false, healthy: false, reasons: [] }];
  return { child, reports, now: () => reports.at(-1)! };
}

type Member = ReturnType<typeof member>;

/** Waits for a stable cluster, and then for a random point between two renewals. */
async function awaitStable(members: readonly Member[]): Promise<void> {
  await eventually(() => {
    const all = members.map(({ now }) => now());
    assert(all.every(({ healthy, leads }) => healthy && leads >= 21), JSON.stringify(all));
  }, 120_000);
  await lasting(1_000 + 1_250 * Math.random());
  for (const { reports } of members) reports.splice(0, reports.length - 1);
}

function steppedDown(members: readonly Member[]): boolean {
  return members.some(({ reports }) => reports.some(({ leads }) => leads === 0));
}

async function failovers(name: string, settings: object) {
  const ports = await listenablePorts(3);
  const options = { ...settings, seeds: ports.map((port) => `127.0.0.1:${port}`) };
  const members = ports.map((port) => member(port, options));
  const cells = [];
  let disturbed = 0;
  for (const [, signal, decides] of ENDS) {
    const tookMs = [];
    for (let round = 0; round < rounds; round++) {
      await awaitStable(members);
      const at = members.findIndex(({ now }) => now().decides === decides);
      const others = members.toSpliced(at, 1);
      const fromMs = Date.now();
      members[at]!.child.signal(signal);
      await eventually(() =>
        assert(
          others.reduce((sum, { now }) => sum + now().leads, 0) === 64,
          JSON.stringify(others.map(({ reports }) => reports)),
        )
      );
      const ledMs = others.map(({ reports, now }) =>
        reports.find(({ leads }) => leads === now().leads)!.atMs
      );
      tookMs.push(Math.max(...ledMs) - fromMs);
      if (steppedDown(others)) disturbed++;
      await members[at]!.child.ended;
      members[at] = member(ports[at]!, options);
    }
    cells.push(`${median(tookMs)} (${Math.max(...tookMs)})`);
  }
  return { members, row: `| ${name} | ${cells.join(" | ")} | ${disturbed} of ${4 * rounds} |` };
}

/** Requests that etcd has served, and bytes that its first member uses. */
async function useOf({ endpoints }: TestEtcd): Promise<readonly [number, number]> {
  const texts = await Promise.all(
    endpoints.map(async (url) => (await fetch(`${url}/metrics`)).text()),
  );
  const sum = (text: string, pattern: RegExp) =>
    [...text.matchAll(pattern)].reduce((all, [, value]) => all + Number(value), 0);
  return [
    sum(texts.join("\n"), /^grpc_server_started_total\S* (\S+)/gm),
    sum(texts[0]!, /^etcd_mvcc_db_total_size_in_use_in_bytes (\S+)/gm),
  ];
}

for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1)); // ends etcd
const etcd = await startEtcd({ members: 3 });
if (writeMs > 0) {
  const relays = await Promise.all(etcd.endpoints.map((url) => slowWrites(url, () => writeMs)));
  const settings = { leaseMs, endpoints: relays.map(({ url }) => url) };
  console.log((await failovers(`\`etcd()\`, writes of ${writeMs} ms`, settings)).row);
  process.exit(0);
}
const results = await Promise.all([
  failovers(`\`etcd()\`, lease ${leaseMs.toLocaleString("en")}`, {
    leaseMs,
    endpoints: etcd.endpoints,
  }),
  ...values["lease-ms"] !== undefined ? [] : [
    failovers("`raft()`, lease 5,000", { leaseMs: 5_000 }),
    failovers("`raft()`, lease 2,500", { leaseMs: 2_500 }),
  ],
]);
console.log(
  `| median (slowest), ms | ${ENDS.map(([what]) => what).join(" | ")} | others stepped down |`,
);
console.log(`| --- |${" ---: |".repeat(5)}\n${results.map(({ row }) => row).join("\n")}`);
console.log(`\nload: ${loadavg().map((one) => one.toFixed(1)).join(", ")}`);
const [{ members }, ...rafts] = results;
for (const { child } of rafts.flatMap((one) => one.members)) child.signal("SIGKILL");

await awaitStable(members);
const before = await useOf(etcd);
await lasting(40_000);
const [requests, bytes] = (await useOf(etcd)).map((after, at) => (after - before[at]!) / 40);
console.log(
  `idle: ${requests!.toFixed(1)} requests a second, ${(bytes! * 0.0864).toFixed(0)} MB a day`,
);

for (const how of ["killed", "frozen"]) {
  let disturbed = 0;
  for (let round = 0; round < rounds; round++) {
    await awaitStable(members);
    const leader = await eventually(() => etcd.leader());
    if (how === "killed") await etcd.kill(leader);
    else etcd.signal("SIGSTOP", leader);
    await lasting(6_000);
    etcd.signal("SIGCONT");
    await etcd.start();
    if (steppedDown(members)) disturbed++;
  }
  console.log(`etcd's leader is ${how}: a member stepped down in ${disturbed} of ${rounds} rounds`);
}
process.exit(0);
