/**
 * `deno task bench:thread [deno|bun|node]… [--only cost|latency] [--rounds N] [--release FILE]`: three
 * copies of an application on the built package, with and without `thread: true`, and on Redis.
 *
 * The sides alternate, and each figure is the median of `--rounds` (3). `--release` adds the entry file
 * of another installed release as a side of the cost. The latency needs `redis-server`.
 *
 * @module
 */
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { build, rootFolder, RUNTIMES } from "../tasks/runtimes.ts";
import { help } from "../tasks/usage.ts";
import { freePorts } from "../tests/_free_ports.ts";
import { eventually } from "../tests/support/program.ts";
import { startRedis } from "../tests/support/redis.ts";
import { type Remote, startRemote, type Usage } from "../tests/support/remote.ts";
import { commands } from "./commands.ts";
import type { Blocking, functions } from "./thread/copy.ts";

const SLICE_MS = 1_500;
const WARM_UP_MS = 6_000;
const SERVE_MS = 5_000;
/** The first copy is measured. */
const LOADS: Readonly<Record<string, readonly [copies: readonly number[], blocking?: Blocking]>> = {
  "idle": [[]],
  "all render 20 ms": [[0, 1, 2], { blockMs: 20, share: 0.5 }],
  "another blocks 200 ms": [[1], { blockMs: 200, share: 0.5 }],
  "both others block 4 s": [[1, 2], { blockMs: 4_000 }],
};

type Copies = readonly Remote<typeof functions & { usage(): Usage }>[];
type Figures = Readonly<Record<string, number>>;

help(import.meta.url);
const { values: { only, rounds, release }, positionals } = parseArgs({
  args: Deno.args,
  allowPositionals: true,
  options: {
    only: { type: "string" },
    rounds: { type: "string", default: "3" },
    release: { type: "string" },
  },
});
await build();
for (const runtime of positionals.length > 0 ? positionals : RUNTIMES) await measure(runtime);

async function measure(runtime: string): Promise<void> {
  await using cleanup = new AsyncDisposableStack();
  const command = await commands.get(runtime)!();
  const start = (): Copies =>
    [0, 1, 2].map(() =>
      cleanup.use(startRemote(command, new URL("./thread/copy.ts", import.meta.url)))
    );
  const join = async (options: object, file = `${rootFolder}dist/mod.js`): Promise<Copies> => {
    const copies = start();
    const seeds = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
    const secret = crypto.randomUUID();
    await Promise.all(
      copies.map((copy, i) =>
        copy.call("join", pathToFileURL(file).href, {
          ...options,
          listen: seeds[i]!,
          seeds,
          secret,
          rebalanceDelayMs: 0,
        })
      ),
    );
    for (const copy of copies) {
      await eventually("the cluster settles", () => copy.call("isSettled"));
    }
    return copies;
  };
  const members = { "no thread": await join({}), thread: await join({ thread: true }) };
  const sides = { ...members, ...(release !== undefined && { release: await join({}, release) }) };
  const memory = async ([copy]: Copies): Promise<Figures> => ({
    MB: (await copy!.call("usage")).rssBytes / 1e6,
  });
  await compare(`${runtime}, resident after the join`, sides, memory);
  for (const copies of Object.values(sides)) await saturate(copies, "set", 200, WARM_UP_MS);
  if (only !== "latency") {
    for (const callers of [600, 24]) {
      await compare(
        `${runtime}, writes of ${callers} callers`,
        sides,
        (copies) => saturate(copies, "set", callers / 3),
      );
    }
    await compare(
      `${runtime}, repeated local reads`,
      sides,
      (copies) => saturate(copies.slice(0, 1), "get", 8),
    );
    await compare(`${runtime}, resident after saturation`, sides, memory);
  }
  if (only === "cost") return;
  const { port } = cleanup.use(await startRedis());
  const Redis = start();
  await Promise.all(Redis.map((copy) => copy.call("connect", port)));
  await saturate(Redis, "set", 200);
  for (const [name, [blocked, blocking]] of Object.entries(LOADS)) {
    await compare(`${runtime}, ${name}`, { Redis, ...members }, async (copies) => {
      const served = Promise.all(copies.map((copy) => copy.call("serve", SERVE_MS)));
      await Promise.all(
        blocked.map((i) =>
          copies[i]!.call("block", blocking!, SERVE_MS, 987_654_321 + i * 123_457)
        ),
      );
      return (await served)[0]!;
    });
  }
}

async function saturate(
  copies: Copies,
  method: "get" | "set",
  callers: number,
  durationMs = SLICE_MS,
): Promise<Figures> {
  const rates = await Promise.all(
    copies.map((copy) => copy.call("saturate", method, callers, durationMs)),
  );
  return { perSecond: rates.reduce((sum, rate) => sum + rate) };
}

/** Prints each side's medians, and their ratios to the first side's. */
async function compare(
  title: string,
  sides: Readonly<Record<string, Copies>>,
  run: (copies: Copies) => Promise<Figures>,
): Promise<void> {
  const results = Object.values(sides).map((): Figures[] => []);
  for (let round = 0; round < Number(rounds); round++) {
    for (const [i, copies] of Object.values(sides).entries()) results[i]!.push(await run(copies));
  }
  for (const figure of Object.keys(results[0]![0]!)) {
    const medians = results.map((runs) =>
      runs.map((one) => one[figure]!).sort((a, b) => a - b)[runs.length >> 1]!
    );
    const cells = Object.keys(sides).map((side, i) =>
      `${side} ${Number(medians[i]!.toPrecision(3))} (${(medians[i]! / medians[0]!).toFixed(2)})`
    );
    console.log(`${title}, ${figure}: ${cells.join(", ")}`);
  }
}
