// deno-lint-ignore-file no-console
/**
 * `deno task bench:writes [callers] [idle] [--runtime deno|node|bun]… [--release NAME]… [--seconds N] [--rounds N]`: the processor time
 * of a write on three members that have a secret. It runs the built package, beside each `--release`, such as 0.8.0.
 *
 * `callers` has 600, 24 and 1 callers. The clusters take turns in slices of 125 ms until each has run for `--seconds` under each load.
 * `idle` compares a burst of 20,000 writes after 30 to 120 s without calls with a warm one.
 *
 * @module
 */
import { parseArgs } from "node:util";
import { median } from "../kit/pure/median.ts";
import { packages } from "../tasks/runtimes.ts";
import { help, integerFlag, parseOrExit, usage } from "../tasks/usage.ts";
import { commands } from "./commands.ts";
import type { Rows } from "./data/harness.ts";
import { costAfterIdling, costByCallers, type Subject } from "./data/write_cost.ts";
import { installedProjects, releasesNamed } from "./installed.ts";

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
if (values.runtime.some((name) => !commands.has(name))) {
  usage(
    `Cannot measure as 'runtime' must be node, bun or deno: current value is ${values.runtime}`,
  );
}
const parts = positionals.length > 0 ? positionals : PARTS;
const ms = 1_000 * integerFlag("measure", "seconds", values.seconds, 1);
const count = integerFlag("measure", "rounds", values.rounds, 1);
const wanted = releasesNamed("measure", values.release);
await packages();
const { current, releases } = await installedProjects(wanted);

/** The working tree under the runtime's name, and then the releases. */
async function subjectsOn(runtime: string): Promise<Record<string, Subject>> {
  const command = await commands.get(runtime)!();
  const subjects = { [runtime]: { command, project: current } };
  for (const [name, project] of releases) subjects[`${runtime}, ${name}`] = { command, project };
  return subjects;
}

/** Prints the medians of some rounds. */
function print(title: string, rounds: readonly Rows[]): void {
  const columns = Object.keys(Object.values(rounds[0]!)[0]!);
  console.log(`\n${title}: medians of ${count}, load ${Deno.loadavg()[0]!.toFixed(1)}`);
  console.log(`| | ${columns.join(" | ")} |\n| --- |${" ---: |".repeat(columns.length)}`);
  for (const row of Object.keys(rounds[0]!)) {
    const figures = columns.map((column) => median(rounds.map((one) => one[row]![column]!)));
    console.log(`| ${row} | ${figures.map((one) => one.toFixed(one < 10 ? 2 : 1)).join(" | ")} |`);
  }
}

for (const runtime of parts.includes("callers") ? values.runtime : []) {
  const rounds: Rows[] = [];
  while (rounds.length < count) {
    const rows = await costByCallers(await subjectsOn(runtime), ms);
    for (const row of Object.values(rows)) {
      for (const name of releases.keys()) {
        row[`share of ${name}`] = row[runtime]! / row[`${runtime}, ${name}`]!;
      }
    }
    rounds.push(rows);
  }
  print("µs of processor time for a write", rounds);
}
if (parts.includes("idle")) {
  const subjects = Object.assign({}, ...await Promise.all(values.runtime.map(subjectsOn)));
  print("processor time for a write in a burst", [await costAfterIdling(subjects, count)]);
}
