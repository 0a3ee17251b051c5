/**
 * `deno task bench:requests [deno|bun|node] [--seconds N] [--tolerance FRACTION]… [--warmup SECONDS] [--release NAME]…`: a Hono route that reads a session,
 * counts a rate limit of 100 and reads a cached value, on three copies of the built package that share a secret. It compares the
 * default limiter, `confirm: "leader"` and each tolerance (0.1 by default), and the default limiter of each `--release`, with the same route on one `redis-server`
 * without replicas or persistence.
 *
 * Visitors make a few requests and go. It prints the requests a second of 60 connections with 300 and with 30,000 visitors at a time,
 * and the median latency of 12 slow connections while each copy renders half of the time, in blocks of 20 ms.
 *
 * The sides warm up for 15 s each, and then take turns of `--seconds`, 2 by default. Each figure is the median of three rounds. A
 * run takes about three minutes.
 *
 * @module
 */
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { median } from "../kit/pure/median.ts";
import { runtime as pathOf, type RuntimeName } from "../tasks/runtimes.ts";
import { help, integerFlag, parseOrExit, usage } from "../tasks/usage.ts";
import { Connection } from "../tests/support/app/connection.ts";
import { startCopies } from "../tests/support/app/copies.ts";
import { Crowd } from "../tests/support/app/crowd.ts";
import { closedLoop } from "../tests/support/load.ts";
import { endProgramsAtExit } from "../tests/support/program.ts";
import { startRedis } from "../tests/support/redis.ts";
import { installedProjects, releasesNamed } from "./installed.ts";
import { alternate, startedTogether } from "./slices.ts";
import { head, row, timed } from "./table.ts";

const ACTION = "measure requests";
const COPIES = 3;
const CALLERS = 60;
const SLOW_CALLERS = 12;
const MAX_PAUSE_MS = 40;
/**
 * Limiters replicate their counts later. So a turn begins with load that is not measured, or each
 * side would leave that work to the next one's figure.
 */
const LEAD_IN_MS = 750;

help(import.meta.url);
const { values, positionals } = parseOrExit(ACTION, () =>
  parseArgs({
    allowPositionals: true,
    options: {
      seconds: { type: "string", default: "2" },
      tolerance: { type: "string", multiple: true, default: ["0.1"] },
      release: { type: "string", multiple: true, default: [] },
      warmup: { type: "string", default: "15" },
    },
  }));
const [name = "deno", ...rest] = positionals;
if (!["deno", "bun", "node"].includes(name) || rest.length > 0) {
  usage(
    `Cannot ${ACTION} as the runtime must be deno, bun or node: current value is ${positionals}`,
  );
}
const limiters: Record<string, object> = {
  "default": {},
  'confirm: "leader"': { confirm: "leader" },
};
for (const text of values.tolerance) {
  const tolerance = Number(text);
  if (!(tolerance > 0 && tolerance <= 1)) {
    usage(
      `Cannot ${ACTION} as 'tolerance' must be above 0 and at most 1: current value is ${text}`,
    );
  }
  limiters[`tolerance: ${tolerance}`] = { tolerance };
}
const turnMs = integerFlag(ACTION, "seconds", values.seconds, 1) * 1_000;
const warmupMs = integerFlag(ACTION, "warmup", values.warmup, 1) * 1_000;
const runtime = await pathOf(name as RuntimeName);
const { current, releases } = await installedProjects(releasesNamed(ACTION, values.release));
endProgramsAtExit();
await using cleanup = new AsyncDisposableStack();

interface Side {
  readonly few: Crowd;
  readonly many: Crowd;
  request(caller: number, crowd: Crowd): Promise<void>;
  render(isOn: boolean): Promise<unknown>;
}

async function start(env: Record<string, string>, project: URL = current): Promise<Side> {
  const { programs, ports } = cleanup.use(
    await startCopies(
      runtime,
      { ...env, CK_SECRET: crypto.randomUUID() },
      COPIES,
      project,
      "bench/requests/copy.ts",
    ),
  );
  await programs[0]!.call("fill");
  const connections = Array.from(
    { length: CALLERS },
    (_, i) => cleanup.use(new Connection(ports[i % ports.length]!)),
  );
  return {
    few: new Crowd(300),
    many: new Crowd(30_000),
    async request(caller, crowd) {
      const { status } = await connections[caller]!.send(`/${crowd.next().id}`, "");
      if (status !== 200 && status !== 429) {
        throw new Error(`A request failed with status ${status}`);
      }
    },
    render: (isOn) => Promise.all(programs.map((program) => program.call("render", isOn))),
  };
}

async function load({ request }: Side, crowd: Crowd, forMs: number): Promise<number> {
  return (await closedLoop(CALLERS, forMs, (caller) => request(caller, crowd))).perSecond;
}

async function throughput(side: Side, crowd: Crowd): Promise<number> {
  await load(side, crowd, LEAD_IN_MS);
  return await load(side, crowd, turnMs);
}

/** Callers pause, so that requests arrive at random times. */
async function latency({ request, render, few }: Side): Promise<number> {
  const samplesMs: number[] = [];
  await render(true);
  await closedLoop(SLOW_CALLERS, turnMs, async (caller) => {
    await delay(Math.random() * MAX_PAUSE_MS);
    samplesMs.push(await timed(() => request(caller, few)));
  });
  await render(false);
  return median(samplesMs);
}

const redis = cleanup.use(await startRedis());
const starts: Record<string, Promise<Side>> = {};
for (const [title, options] of Object.entries(limiters)) {
  starts[title] = start({ LIMITER: JSON.stringify(options) });
}
for (const [release, project] of releases) starts[release] = start({ LIMITER: "{}" }, project);
starts["Redis"] = start({ REDIS_URL: `redis://127.0.0.1:${redis.port}` });
const sides = await startedTogether(starts);
const titles = Object.keys(sides);

/** Prints each side's median, and the median of its ratios to Redis. */
function print(label: string, rounds: readonly Record<string, number>[]): void {
  row(
    label,
    ...titles.map((title) => {
      const value = median(rounds.map((round) => round[title]!));
      const ratio = median(rounds.map((round) => round[title]! / round["Redis"]!));
      return `${value.toLocaleString("en", { maximumSignificantDigits: 3 })} (${ratio.toFixed(2)})`;
    }),
  );
}

async function measure(label: string, turn: (side: Side) => Promise<number>): Promise<void> {
  const rounds = [];
  for (const order of [titles, titles.toReversed(), titles]) {
    const round: Record<string, number> = {};
    for (const title of order) round[title] = await turn(sides[title]!);
    rounds.push(round);
    print(`round ${rounds.length}`, [round]);
  }
  print(`**${label}**`, rounds);
}

// The warm-up serves the compilers, and takes the large crowd past its first requests.
await alternate(sides, warmupMs / 1_000, async (side) => ({
  few: await load(side, side.few, 250),
  many: await load(side, side.many, 750),
}));
head(`${name} (ratio to Redis)`, ...titles);
await measure("requests a second, 30,000 visitors", (side) => throughput(side, side.many));
await measure("requests a second, 300 visitors", (side) => throughput(side, side.few));
await measure("median latency while copies render, ms", latency);
