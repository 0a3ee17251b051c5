// deno-lint-ignore-file no-console
/**
 * `deno task bench:cluster [--runtime node|bun|deno] [--rounds N] [--etcd]` measures the failover
 * times of three members of the built package, and prints medians and maximums. With `--etcd`, they
 * coordinate through an etcd that it starts.
 *
 * @module
 */
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { startEtcd } from "../cluster/coordination/etcd/client/_harness.ts";
import { median } from "../kit/pure/median.ts";
import { build, runtime, RUNTIMES } from "../tasks/runtimes.ts";
import { choice, help, integerFlag, parseOrExit } from "../tasks/usage.ts";
import { freePorts } from "../tests/_free_ports.ts";
import { commandFor } from "../tests/support/program.ts";
import { type Line, Member } from "./cluster/program.ts";

const DEFAULT_LEASE_MS = 2_500;

help(import.meta.url);
const { values } = parseOrExit("measure", () =>
  parseArgs({
    args: Deno.args,
    options: {
      runtime: { type: "string", default: "node" },
      rounds: { type: "string", default: "5" },
      etcd: { type: "boolean", default: false },
    },
  }));
const name = choice("measure", "runtime", values.runtime, RUNTIMES);
const rounds = integerFlag("measure", "rounds", values.rounds, 1);
await build();
const command = [
  ...commandFor(await runtime(name), true),
  `${import.meta.dirname}/cluster/member.mjs`,
];
const figures = new Map<string, number[]>();
const note = (what: string, value: number) =>
  figures.set(what, [...figures.get(what) ?? [], value]);
const isWhole = ({ live, led, fair }: Line) => live === 3 && led && fair;
const isLed = (count: number) => ({ live, led }: Line) => live === count && led;

/** Milliseconds until every member has printed a matching line. */
async function until(
  members: readonly Member[],
  holds: (line: Line) => boolean,
  fromMs = Date.now(),
): Promise<number> {
  const lines = await Promise.all(members.map((one) => one.line(holds, fromMs)));
  return Math.max(...lines.map(({ atMs }) => atMs)) - fromMs;
}

async function measure(leaseMs: number): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const endpoints = values.etcd ? cleanup.use(await startEtcd()).endpoints : undefined;
  const ports = [...await freePorts(3)].sort();
  const options = JSON.stringify({
    leaseMs,
    endpoints,
    secret: crypto.randomUUID(),
    seeds: ports.map((port) => `127.0.0.1:${port}`),
  });
  const start = (i: number) => cleanup.use(new Member([...command, `${ports[i]}`, options]));
  // The controller is the member with the lowest name, or with etcd the first to start.
  const members = [start(0)];
  if (values.etcd) await until(members, () => true);
  members.push(start(1), start(2));
  await until(members, isWhole);
  const end = async (what: string, i: number, signal: "SIGKILL" | "SIGTERM") => {
    await sleep(leaseMs * Math.random() / 4); // anywhere between two renewals
    const [ms] = await Promise.all([
      until(members.toSpliced(i, 1), isLed(2)),
      members[i]!.end(signal),
    ]);
    note(`${what}, leaseMs ${leaseMs}: all partitions have leaders, ms`, ms);
    members[i] = start(i);
    await until(members, isWhole);
  };
  await end("a member is killed", 2, "SIGKILL");
  await end("the controller is killed", 0, "SIGKILL");
  if (leaseMs !== DEFAULT_LEASE_MS) return;
  await end("a member leaves", 1, "SIGTERM");
  for (const count of values.etcd ? [] : [2, 3]) {
    await Promise.all(members.slice(0, count).map((one) => one.end()));
    for (let i = 0; i < count; i++) members[i] = start(i);
    note(
      `${count} of 3 killed and started empty: one cluster again, ms`,
      await until(members, isLed(3)),
    );
    await until(members.slice(0, count), isWhole, 0);
  }
}

try {
  for (let round = 0; round < rounds; round++) {
    for (const leaseMs of [500, DEFAULT_LEASE_MS]) await measure(leaseMs);
  }
} finally {
  const shown = (value: number) => value.toFixed(value < 100 ? 1 : 0);
  console.log(
    `| ${name}, load ${shown(Deno.loadavg()[0]!)} | median | largest |\n| --- | ---: | ---: |`,
  );
  for (const [what, all] of figures) {
    console.log(`| ${what} | ${shown(median(all))} | ${shown(Math.max(...all))} |`);
  }
}
