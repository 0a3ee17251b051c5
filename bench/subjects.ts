// deno-lint-ignore-file no-console
/**
 * The working tree's build beside earlier releases, for benchmarks of processor time.
 *
 * @module
 */
import { median } from "../kit/pure/median.ts";
import { packages } from "../tasks/runtimes.ts";
import { usage } from "../tasks/usage.ts";
import { commands } from "./commands.ts";
import type { Rows } from "./data/harness.ts";
import type { Subject } from "./data/write_cost.ts";
import { installedProjects, releasesNamed } from "./installed.ts";

/**
 * Checks the flags `--runtime` and `--release`, and installs the builds.
 *
 * @returns For a runtime, the working tree under the runtime's name, and then the releases.
 */
export async function installedSubjects(
  runtimes: readonly string[],
  releaseNames: readonly string[],
): Promise<(runtime: string) => Promise<Record<string, Subject>>> {
  if (runtimes.some((name) => !commands.has(name))) {
    usage(`Cannot measure as 'runtime' must be node, bun or deno: current value is ${runtimes}`);
  }
  const wanted = releasesNamed("measure", releaseNames);
  await packages();
  const { current, releases } = await installedProjects(wanted);
  return async (runtime) => {
    const command = await commands.get(runtime)!();
    const subjects = { [runtime]: { command, project: current } };
    for (const [name, project] of releases) subjects[`${runtime}, ${name}`] = { command, project };
    return subjects;
  };
}

/** Adds the first column's share of each other one. */
export function withShares(rows: Rows): Rows {
  return Object.fromEntries(
    Object.entries(rows).map(([name, row]) => {
      const [own, ...others] = Object.entries(row);
      const shares = others.map(([other, figure]) => [`share of ${other}`, own![1] / figure]);
      return [name, { ...row, ...Object.fromEntries(shares) }];
    }),
  );
}

/** Prints the medians of some rounds. */
export function printMedians(title: string, rounds: readonly Rows[], count = rounds.length): void {
  const columns = Object.keys(Object.values(rounds[0]!)[0]!);
  console.log(`\n${title}: medians of ${count}, load ${Deno.loadavg()[0]!.toFixed(1)}`);
  console.log(`| | ${columns.join(" | ")} |\n| --- |${" ---: |".repeat(columns.length)}`);
  for (const row of Object.keys(rounds[0]!)) {
    const figures = columns.map((column) => median(rounds.map((one) => one[row]![column]!)));
    console.log(`| ${row} | ${figures.map((one) => one.toFixed(one < 10 ? 2 : 1)).join(" | ")} |`);
  }
}
