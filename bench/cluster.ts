// deno-lint-ignore-file no-console
/**
 * `deno task bench:cluster [--runtime node|bun|deno] [--rounds N] [--only lookups,ten,idle,ends]`
 * measures the start, join and failover times of local processes, and the cost of an idle member.
 * It prints medians and maximums, and needs Linux for `/proc`.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { median } from "../kit/pure/median.ts";
import { fromFileUrl } from "../tests/interop/paths.ts";
import { build, runtime, type RuntimeName } from "../tasks/runtimes.ts";
import { help, integerFlag, parseOrExit, usage } from "../tasks/usage.ts";
import { freePorts } from "../tests/_free_ports.ts";
import { type Line, Member } from "./cluster/program.ts";

interface Settings {
  readonly leaseMs: number;
  readonly partitions: number;
  /** The cluster size at which the first member measures lookups. */
  readonly lookups?: number;
}

help(import.meta.url);
const { values } = parseOrExit("measure", () =>
  parseArgs({
    args: Deno.args,
    options: {
      runtime: { type: "string", default: "node" },
      rounds: { type: "string", default: "5" },
      only: { type: "string" },
    },
  }));
const name = values.runtime as RuntimeName;
const rounds = integerFlag("measure", "rounds", values.rounds, 1);
await build();
const binary = await runtime(name);
const DEFAULT: Settings = { leaseMs: 2_500, partitions: 64 };
const figures = new Map<string, number[]>();
const note = (what: string, value: number) =>
  figures.set(what, [...figures.get(what) ?? [], value]);
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const isWhole = (count: number) => ({ live, led, fair }: Line) => live === count && led! && fair!;
const isLed = (count: number) => ({ live, led }: Line) => live === count && led!;
const running: Member[] = [];

function run(file: string, ...args: string[]): Member {
  const flags = name === "deno" ? ["run", "-A", "--no-check"] : [];
  running.push(
    new Member([binary, ...flags, fromFileUrl(new URL(file, import.meta.url)), ...args]),
  );
  return running.at(-1)!;
}

async function kill(programs: readonly Member[] = running.splice(0)): Promise<void> {
  await Promise.all(programs.map((one) => one.end("SIGKILL")));
}

/** Starts members at once. The first has the lowest name: it bootstraps the cluster, and is its controller. */
async function cluster(count: number, { lookups, ...settings }: Settings = DEFAULT) {
  await kill();
  const ports = [...await freePorts(count + 1)].sort();
  const seeds = ports.slice(0, Math.min(3, count)).map((port) => `127.0.0.1:${port}`).join();
  const start = (i: number) =>
    run(
      "./cluster/member.mjs",
      String(ports[i]),
      seeds,
      JSON.stringify({ ...settings, ...(i === 0 && { lookups }) }),
    );
  const fromMs = Date.now();
  const members = Array.from({ length: count }, (_, i) => start(i));
  const readyMs = await until(members, () => true, fromMs);
  await until(members, isWhole(count), fromMs);
  return { members, start, readyMs };
}

/** Milliseconds until every member has printed a matching line. */
async function until(
  members: readonly Member[],
  holds: (line: Line) => boolean,
  fromMs = Date.now(),
): Promise<number> {
  const lines = await Promise.all(members.map((one) => one.line(holds, fromMs)));
  return Math.max(...lines.map(({ atMs }) => atMs)) - fromMs;
}

const MEASURES: Readonly<Record<string, () => Promise<void>>> = {
  async lookups() {
    for (const count of [1, 3]) {
      const { members, readyMs } = await cluster(count, { ...DEFAULT, lookups: count });
      if (count === 1) note("first member ready, ms", readyMs);
      const { millions } = await members[0]!.line((line) => line.millions !== undefined);
      note(`partition() and isLeader() on one of ${count}, million a second`, millions!);
    }
  },
  async ten() {
    const { members, start, readyMs } = await cluster(10, { ...DEFAULT, partitions: 256 });
    note("ten started at once ready, ms", readyMs);
    await Promise.all([until(members.slice(0, 9), isWhole(9)), members.pop()!.end("SIGTERM")]);
    note(
      "one joins nine, 256 partitions: all moved, ms",
      await until([...members, start(10)], isWhole(10)),
    );
  },
  async idle() {
    const { members } = await cluster(10);
    const bare = run("./footprint/server.mjs");
    await sleep(45_000); // lets the garbage collector free the memory of the start
    const before = [bare, ...members].map(({ cpuMs }) => cpuMs);
    await sleep(30_000);
    const [bareMs, ...all] = [bare, ...members].map(({ cpuMs }, i) => (cpuMs - before[i]!) / 30);
    const cpu = all.map((ms) => ms - bareMs!).sort((a, b) => a - b);
    note("idle learner (five of ten), ms CPU a second", median(cpu.slice(0, 5)));
    note("idle voter (four of ten), ms CPU a second", median(cpu.slice(5, 9)));
    note("idle controller, ms CPU a second", cpu[9]!);
    note(
      "idle member above the bare server, MB",
      median(members.map((one) => one.residentMb)) - bare.residentMb,
    );
  },
  async ends() {
    for (const leaseMs of [500, 2_500]) {
      const { members, start } = await cluster(3, { ...DEFAULT, leaseMs });
      const end = async (what: string, i: number, signal: "SIGKILL" | "SIGTERM") => {
        await sleep(leaseMs * Math.random() / 4); // anywhere between two renewals
        const [ms] = await Promise.all([
          until(members.toSpliced(i, 1), isLed(2)),
          members[i]!.end(signal),
        ]);
        note(`${what}, leaseMs ${leaseMs}: all partitions have leaders, ms`, ms);
        members[i] = start(i);
        await until(members, isWhole(3));
      };
      await end("a member is killed", 2, "SIGKILL");
      await end("the controller is killed", 0, "SIGKILL");
      if (leaseMs !== DEFAULT.leaseMs) continue;
      await end("a member leaves", 1, "SIGTERM");
      for (const count of [2, 3]) {
        await kill(members.slice(0, count));
        for (let i = 0; i < count; i++) members[i] = start(i);
        note(
          `${count} of 3 killed and started empty: one cluster again, ms`,
          await until(members, isLed(3)),
        );
        await until(members.slice(0, count), isWhole(3), 0);
      }
    }
  },
};

const chosen = (values.only?.split(",") ?? Object.keys(MEASURES)).map((one) =>
  Object.hasOwn(MEASURES, one)
    ? MEASURES[one]!
    : usage(`Cannot measure as 'only' must be of ${Object.keys(MEASURES)}: current value is ${one}`)
);
try {
  for (const measure of chosen) for (let round = 0; round < rounds; round++) await measure();
} finally {
  await kill();
  const shown = (value: number) => value.toFixed(value < 100 ? 1 : 0);
  console.log(
    `| ${name}, load ${shown(Deno.loadavg()[0]!)} | median | largest |\n| --- | ---: | ---: |`,
  );
  for (const [what, all] of figures) {
    console.log(`| ${what} | ${shown(median(all))} | ${shown(Math.max(...all))} |`);
  }
}
