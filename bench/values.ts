/**
 * `deno task bench:values [ROW]… [--runtime deno|node|bun]… [--release NAME]… [--rounds N]`: the processor time of calls
 * with real values, summed over three members that have a secret. It runs the built package, beside each `--release`.
 *
 * The rows write and read 50 kB of records with and without dates, 50 kB of bytes and a page of 900 kB, read keys that
 * expire in 4 s, publish to 1,000 subscribers on each member, broadcast 50 kB with Socket.IO, forward small requests,
 * and take a lock from a client. Each round has fresh clusters, which take turns in slices of 150 ms.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { help, integerFlag, parseOrExit, usage } from "../tasks/usage.ts";
import type { Rows } from "./data/harness.ts";
import { costOf, microsecondsOf, startSubjects, type Subject } from "./data/write_cost.ts";
import { alternate } from "./slices.ts";
import { installedSubjects, printMedians, withShares } from "./subjects.ts";
import { ROWS } from "./values/calls.ts";

const SLICE_MS = 150;
const WARM_TURNS = 6;
const TURNS = 6;

help(import.meta.url);
const { values, positionals } = parseOrExit("measure", () =>
  parseArgs({
    args: Deno.args,
    allowPositionals: true,
    options: {
      runtime: { type: "string", multiple: true, default: ["deno", "bun"] },
      release: { type: "string", multiple: true, default: [] },
      rounds: { type: "string", default: "3" },
    },
  }));
if (positionals.some((name) => !Object.hasOwn(ROWS, name))) {
  usage(`Cannot measure as ROW must be of ${Object.keys(ROWS)}: current value is ${positionals}`);
}
const names = positionals.length > 0 ? positionals : Object.keys(ROWS);
const count = integerFlag("measure", "rounds", values.rounds, 1);
const subjectsOn = await installedSubjects(values.runtime, values.release);

async function round(subjects: Readonly<Record<string, Subject>>): Promise<Rows> {
  await using cleanup = new AsyncDisposableStack();
  const sides = await startSubjects(subjects, cleanup);
  const rows: Rows = {};
  for (const name of names) {
    await Promise.all(Object.values(sides).flat().map((one) => one.call("open", name)));
    const run = (turns: number) =>
      alternate(sides, turns, (side) => costOf(side, () => [side[0]!.call("run", SLICE_MS)]));
    await run(WARM_TURNS);
    rows[name] = microsecondsOf(await run(TURNS));
  }
  return rows;
}

for (const runtime of values.runtime) {
  const rounds: Rows[] = [];
  while (rounds.length < count) rounds.push(await round(await subjectsOn(runtime)));
  printMedians("µs of processor time for a call", rounds.map(withShares));
}
