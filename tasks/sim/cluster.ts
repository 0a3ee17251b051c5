/**
 * Simulates whole clusters under faults: `deno task sim:cluster`, followed by one of:
 *
 * - A campaign: `--seeds N [--from S] [--workers N] [--resume FILE]`
 * - One seed with its full trace: `--seed S [--bug NAME]`
 * - A search for each planted bug: `--planted [--bug NAMES] [--seeds N] [--from S]`. By default it
 *   starts at the seed that the release check has recorded.
 *
 * `--scenario NAME` selects the workload, a file in `sim/cluster/scenarios/`.
 *
 * Exit codes: 0 success, 1 a violation, an undetected planted bug, or too few checked operations in
 * 100 seeds or more, 2 usage error.
 */
import { parseArgs } from "node:util";
import process from "node:process";
import { coverageOf, mergeClusterCampaigns } from "../../sim/cluster/campaign.ts";
import { DEFAULT_SCENARIO, scenarioNamed } from "../../sim/cluster/scenario.ts";
import { firstSeedOf } from "./bug_seeds.ts";
import { clusterBugOf, clusterJobs, clusterRunner, type Job } from "./jobs.ts";
import { resumeJobs } from "./resume.ts";
import { help, integerFlag, parseOrExit, usage } from "../usage.ts";

const ACTION = "simulate clusters";

help(import.meta.url);
const { values } = parseOrExit(ACTION, () =>
  parseArgs({
    options: {
      seeds: { type: "string" },
      from: { type: "string" },
      seed: { type: "string" },
      workers: { type: "string" },
      resume: { type: "string" },
      planted: { type: "boolean" },
      scenario: { type: "string" },
      bug: { type: "string" },
    },
  }));
const excess = Object.keys(values).find((name) => !["seed", "bug", "scenario"].includes(name));
if (values.seed !== undefined && excess !== undefined) {
  usage(`Cannot ${ACTION} as --seed replays one run and cannot be combined with --${excess}`);
}
if (values.bug !== undefined && values.seed === undefined && values.planted !== true) {
  usage(`Cannot ${ACTION} as 'bug' needs 'seed' or 'planted': current value is ${values.bug}`);
}
const scenario = await scenarioNamed(values.scenario).catch((error) => usage(error.message));
const bugs = parseOrExit(
  ACTION,
  () =>
    values.bug?.split(",").map((name) => clusterBugOf(scenario, name)) ??
      (values.planted === true ? scenario.bugs ?? [] : []),
);
const count = integerFlag(
  ACTION,
  "seeds",
  values.seeds ?? (values.planted === true ? "300" : "60"),
  1,
);
const from = integerFlag(ACTION, "from", values.from ?? "1");
const options = {
  workers: integerFlag(ACTION, "workers", values.workers ?? "1", 1),
  file: values.resume,
};

process.exit(
  values.seed !== undefined
    ? await replay(integerFlag(ACTION, "seed", values.seed))
    : values.planted === true
    ? await searchForBugs()
    : await campaign(),
);

async function replay(seed: number): Promise<number> {
  const { run } = await clusterRunner(values);
  const { violation, tookMs } = await run(seed, {
    log: (atMs, line) => console.log(`${atMs.toFixed(1).padStart(9)} ${line}`),
  });
  console.log(
    `seed=${seed}, ${Math.round(tookMs)} virtual ms: ${violation ?? "no violation"}`,
  );
  return violation === undefined ? 0 : 1;
}

async function campaign(): Promise<number> {
  const began = performance.now();
  const log = (line: string) => console.log(line);
  const results = await resumeJobs(clusterJobs(from, count, values.scenario), { ...options, log });
  const all = mergeClusterCampaigns(results.map((one) => one.clusters!));
  const { seeds, broken, tookMs, counts } = all;
  for (const [what, [times, inSeeds]] of Object.entries(counts).sort()) {
    console.log(`${what.padEnd(12)} ${String(times).padStart(8)} times in ${inSeeds} seeds`);
  }
  const coverage = coverageOf(all, scenario);
  if (coverage !== undefined) console.log(coverage.text);
  const cpuMs = results.reduce((sum, one) => sum + one.cpuMs, 0);
  const seconds = (ms: number) => (ms / 1_000).toFixed(0);
  console.log(
    `sim:cluster: ${seeds - broken.length} passed, ${broken.length} failed (seeds from ${from}, ` +
      `${(tookMs / 3_600_000).toFixed(1)} virtual hours, ${seconds(cpuMs)} s of CPU, in ` +
      `${seconds(performance.now() - began)} s)`,
  );
  return broken.length === 0 && !coverage?.isTooLow ? 0 : 1;
}

/** Runs seeds until each bug is detected, then prints a table. */
async function searchForBugs(): Promise<number> {
  const jobs = bugs.map(({ name }): Job => ({
    kind: "clusters",
    scenario: values.scenario,
    from: values.from === undefined ? firstSeedOf(values.scenario ?? DEFAULT_SCENARIO, name) : from,
    count,
    bug: name,
  }));
  const results = await resumeJobs(jobs, { ...options, log: (line) => console.log(line) });
  let found = 0;
  console.log("| planted bug | defect | seeds | detected by |\n| --- | --- | ---: | --- |");
  bugs.forEach(({ name, what }, i) => {
    const { seeds, broken: [first] } = results[i]!.clusters!;
    if (first !== undefined) found++;
    const detection = first === undefined
      ? ["–", "nothing"]
      : [seeds, first.violation.slice(0, 120)];
    console.log(`| ${name} | ${what} | ${detection.join(" | ")} |`);
  });
  console.log(`planted: ${found} passed, ${bugs.length - found} failed`);
  return found === bugs.length ? 0 : 1;
}
