/**
 * `deno task bench:requests [deno|bun|node] [--tolerance FRACTION]… [--warmup SECONDS] [--release NAME]…`: a Hono route that reads a session, counts a rate
 * limit and reads a cached value, on three copies of the built package with 1,000 users. It compares the exact limiter, limiters
 * with a tolerance, and the same route on one `redis-server` without replicas or persistence. Each `--release` runs with the first tolerance.
 *
 * The limit is 60,000, so that no request is refused. The default tolerances are 0.001 and 0.1. The first gives each member a share of 20
 * requests, as a tolerance of 0.1 does with a limit of 600. The second gives a share of 2,000, so that hardly any count is sent.
 *
 * It prints the requests a second of 60 connections, and the median latency of 12 slow ones while each copy renders half of the
 * time, in blocks of 20 ms. The sides warm up for 5 s each and take turns in slices of 500 ms. Each figure is the median of three
 * rounds. A run takes about a minute.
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
import { endProgramsAtExit } from "../tests/support/program.ts";
import { installedProjects, releasesNamed } from "./installed.ts";
import { closedLoop, timingOf } from "./objects/load.ts";
import { startRedis } from "./objects/redis.ts";
import { head, row, timed } from "./objects/table.ts";
import { alternate } from "./slices.ts";

const ACTION = "measure requests";
const LIMIT = 60_000;
const COPIES = 3;
const USERS = 1_000;
const CALLERS = 60;
const SLOW_CALLERS = 12;
const MAX_PAUSE_MS = 40;
const SLICE_MS = 500;
const TURNS = { throughput: 3, latency: 2 };

help(import.meta.url);
const { values, positionals } = parseOrExit(ACTION, () =>
  parseArgs({
    allowPositionals: true,
    options: {
      tolerance: { type: "string", multiple: true, default: ["0.001", "0.1"] },
      release: { type: "string", multiple: true, default: [] },
      warmup: { type: "string", default: "5" },
    },
  }));
const [name = "deno", ...rest] = positionals;
if (!["deno", "bun", "node"].includes(name) || rest.length > 0) {
  usage(
    `Cannot ${ACTION} as the runtime must be deno, bun or node: current value is ${positionals}`,
  );
}
for (const tolerance of values.tolerance) {
  if (Number(tolerance) > 0 && Number(tolerance) <= 1) continue;
  usage(
    `Cannot ${ACTION} as 'tolerance' must be above 0 and at most 1: current value is ${tolerance}`,
  );
}
const warmupMs = integerFlag(ACTION, "warmup", values.warmup, 1) * 1_000;
const runtime = await pathOf(name as RuntimeName);
const { current, releases } = await installedProjects(releasesNamed(ACTION, values.release));
endProgramsAtExit();
await using cleanup = new AsyncDisposableStack();

interface Side {
  request(caller: number): Promise<void>;
  render(isOn: boolean): Promise<unknown>;
}

async function start(env: Record<string, string>, project: URL = current): Promise<Side> {
  const { programs, ports } = cleanup.use(
    await startCopies(
      runtime,
      { ...env, LIMIT: `${LIMIT}` },
      COPIES,
      project,
      "bench/requests/copy.ts",
    ),
  );
  await programs[0]!.call("fill", USERS);
  const connections = Array.from(
    { length: CALLERS },
    (_, i) => cleanup.use(new Connection(ports[i % ports.length]!)),
  );
  return {
    async request(caller) {
      const { status } = await connections[caller]!.send(
        `/${Math.floor(Math.random() * USERS)}`,
        "",
      );
      if (status !== 200) throw new Error(`A request failed with status ${status}`);
    },
    render: (isOn) => Promise.all(programs.map((program) => program.call("render", isOn))),
  };
}

async function throughput({ request }: Side): Promise<{ value: number }> {
  return { value: (await closedLoop(CALLERS, SLICE_MS, request)).perSecond };
}

/** Callers pause, so that requests arrive at random times. */
async function latency({ request, render }: Side, samplesMs: number[]): Promise<void> {
  await render(true);
  await closedLoop(SLOW_CALLERS, SLICE_MS, async (caller) => {
    await delay(Math.random() * MAX_PAUSE_MS);
    samplesMs.push(await timed(() => request(caller)));
  });
  await render(false);
}

const redis = cleanup.use(await startRedis(false));
const titleOf = (tolerance: string) =>
  `a share of ${Math.floor(LIMIT * Number(tolerance) / COPIES)}`;
const sides: Record<string, Side> = { exact: await start({ TOLERANCE: "0" }) };
for (const TOLERANCE of values.tolerance) sides[titleOf(TOLERANCE)] = await start({ TOLERANCE });
for (const [release, project] of releases) {
  const TOLERANCE = values.tolerance[0]!;
  sides[`${release} with ${titleOf(TOLERANCE)}`] = await start({ TOLERANCE }, project);
}
sides["Redis"] = await start({ REDIS_URL: `redis://127.0.0.1:${redis.port}` });
const titles = Object.keys(sides);

/** Each side's figure, in the order of `titles`. */
async function round(): Promise<{ perSecond: number[]; medianMs: number[] }> {
  const rates = await alternate(sides, TURNS.throughput, throughput);
  const samples = new Map(Object.values(sides).map((side) => [side, [] as number[]]));
  await alternate(sides, TURNS.latency, async (side) => {
    await latency(side, samples.get(side)!);
    return {};
  });
  return {
    perSecond: titles.map((title) => rates[title]!.value),
    medianMs: [...samples.values()].map((samplesMs) => timingOf(samplesMs, SLICE_MS).p50Ms),
  };
}

await alternate(sides, warmupMs / SLICE_MS, throughput); // for the compilers
const rounds = [await round(), await round(), await round()];
head(name, ...titles.map((title) => title === "Redis" ? title : `${title} (ratio to Redis)`));
for (
  const [title, figure] of [
    ["requests a second", "perSecond"],
    ["median latency while copies render, ms", "medianMs"],
  ] as const
) {
  const all = rounds.map((one) => one[figure]);
  row(
    title,
    ...titles.map((side, i) => {
      const value = median(all.map((one) => one[i]!));
      const text = value.toLocaleString("en", { maximumSignificantDigits: 3 });
      const ratio = median(all.map((one) => one[i]! / one.at(-1)!));
      return side === "Redis" ? text : `${text} (${ratio.toFixed(2)})`;
    }),
  );
}
