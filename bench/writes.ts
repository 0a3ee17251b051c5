/**
 * `deno task bench:writes [callers] [idle] [--runtime deno|node|bun]… [--release NAME]… [--seconds N] [--rounds N]`: the processor time
 * of a write on three members that have a secret. It runs the built package, beside each `--release`.
 *
 * `callers` has 600, 24 and 1 callers. The clusters take turns in slices of 125 ms until each has run for `--seconds` under each load.
 * `idle` compares a burst of 20,000 writes after 30 to 120 s without calls with a warm one.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { help, integerFlag, parseOrExit, usage } from "../tasks/usage.ts";
import type { Rows } from "./data/harness.ts";
import { costAfterIdling, costByCallers } from "./data/write_cost.ts";
import { installedSubjects, printMedians, withShares } from "./subjects.ts";

const PARTS = ["callers", "idle"];

help(import.meta.url);
const { values, positionals } = parseOrExit("measure", () =>
  parseArgs({
    args: Deno.args,
    allowPositionals: true,
    options: {
      runtime: { type: "string", multiple: true, default: ["deno", "node"] },
      release: { type: "string", multiple: true, default: [] },
      seconds: { type: "string", default: "2" },
      rounds: { type: "string", default: "3" },
    },
  }));
if (positionals.some((name) => !PARTS.includes(name))) {
  usage(`Cannot measure as PART must be of ${PARTS}: current value is ${positionals}`);
}
const parts = positionals.length > 0 ? positionals : PARTS;
const ms = 1_000 * integerFlag("measure", "seconds", values.seconds, 1);
const count = integerFlag("measure", "rounds", values.rounds, 1);
const subjectsOn = await installedSubjects(values.runtime, values.release);

for (const runtime of parts.includes("callers") ? values.runtime : []) {
  const rounds: Rows[] = [];
  while (rounds.length < count) rounds.push(await costByCallers(await subjectsOn(runtime), ms));
  printMedians("µs of processor time for a write", rounds.map(withShares));
}
if (parts.includes("idle")) {
  const subjects = Object.assign({}, ...await Promise.all(values.runtime.map(subjectsOn)));
  const rows = await costAfterIdling(subjects, count);
  printMedians("processor time for a write in a burst", [rows], count);
}
