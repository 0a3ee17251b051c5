/**
 * `deno task sim:ci [--seed S] [--full]` simulates each protocol and each whole-cluster scenario
 * with its past failures, new seeds and a rotating sample of planted bugs. The seeds and the sample
 * derive from S, which by default derives from the commit. The protocols' past failures are also
 * tests, so only `--full` repeats them.
 *
 * `--full` runs 300 to 500 seeds of each protocol, which must reach every required situation, all
 * of the protocols' planted bugs, and a churn test. It plants no bugs in whole clusters.
 *
 * The search for a protocol's planted bug starts at a seed known to expose it. `deno task sim
 * --planted` measures how many seeds a search needs from any starting point.
 *
 * @module
 */
import { availableParallelism } from "node:os";
import { parseArgs } from "node:util";
import {
  type CampaignResult,
  mergeCampaigns,
  SITUATION_SEEDS,
} from "../../sim/campaign/campaign.ts";
import { plantedBugs } from "../../sim/planted/all.ts";
import type { AnyProtocol } from "../../sim/protocol.ts";
import { protocols } from "../../sim/protocols/all.ts";
import { commitSeed, rotatingSample } from "../checkout.ts";
import { mergeClusterCampaigns } from "../../sim/cluster/campaign.ts";
import { clusterSeedJobs, REQUIRED_BUGS, searchClusterBugs } from "./cluster_sample.ts";
import { type Job, seedJobs, weightOf } from "./jobs.ts";
import { recordedSeeds } from "./planted.ts";
import { runJobs, type TimedResult } from "./pool.ts";
import { help, integerFlag, parseOrExit } from "../usage.ts";

/** Number of new seeds per protocol with `--full`. The default is {@link SITUATION_SEEDS}. */
const FRESH: ReadonlyMap<string, number> = new Map([["scuttlebutt", 500]]);
/**
 * Limit on extra batches of seeds run to reach every situation. The rarest occur in 1 run of 50.
 */
const MAX_EXTRA_BATCHES = 5;
/** Caps the cluster size, because a run with hundreds of nodes can take minutes. */
const MAX_NODES = 60;
/** Number of node names in the churn test. */
const NAMES = 10_000;
/** New seeds and planted bugs per protocol without `--full`. */
const SAMPLE = { seeds: 40, bugs: 8 };
const ACTION = "simulate";

/** Returns a job's category in the timing report. */
function partOf(job: Job): string {
  if (job.kind === "clusters") return "whole clusters";
  return job.kind === "names" ? `${job.names} names` : `${job.protocol} ${job.kind}`;
}

/** Builds a batch of new seeds. `more` is the number of earlier batches. */
function freshSeeds({ name }: AnyProtocol, base: number, more = 0): readonly Job[] {
  const count = full ? FRESH.get(name) ?? SITUATION_SEEDS : SAMPLE.seeds;
  const common = { protocol: name, announced: false, maxNodes: MAX_NODES };
  return seedJobs({ ...common, kind: "seeds", from: base + more * count, count }, workers);
}

function jobsOf(protocol: AnyProtocol, base: number): readonly Job[] {
  const { name } = protocol;
  const jobs: Job[] = [...freshSeeds(protocol, base)];
  if (full) jobs.unshift({ kind: "regression", protocol: name, announced: false });
  const bugs = plantedBugs.get(name) ?? [];
  for (const bug of full ? bugs : rotatingSample(bugs, SAMPLE.bugs, base)) {
    const from = recorded[name]?.[bug.name] ?? 1;
    jobs.push({ kind: "bugSearch", protocol: name, bug: bug.name, from, rounds: 1 });
  }
  return jobs;
}

const began = performance.now();
help(import.meta.url);
const { values: { seed, full } } = parseOrExit(
  ACTION,
  () => parseArgs({ options: { seed: { type: "string" }, full: { type: "boolean" } } }),
);
const base = seed === undefined ? commitSeed() : integerFlag(ACTION, "seed", seed);
console.log(`To repeat this run: deno task sim:ci --seed ${base}${full ? " --full" : ""}`);
const recorded = await recordedSeeds();
const workers = availableParallelism();
const jobs: readonly Job[] = [
  ...[...protocols.values()].flatMap((protocol) => jobsOf(protocol, base)),
  ...full ? [{ kind: "names", names: NAMES } as const] : [],
  ...await clusterSeedJobs(base),
];
const options = {
  workers,
  weight: weightOf,
  log: (line: string): void => {
    if (/^(FAIL| {2})|NOT CAUGHT/.test(line)) console.log(`  ${line}`);
  },
};
const done = await runJobs(jobs, options);
const results = jobs.map((job, i) => ({ job, ...done[i]! }));
let [passed, failed] = [0, 0];
const count = (good: number, bad: number): void => {
  passed += good;
  failed += bad;
};
for (const protocol of protocols.values()) await report(protocol);
if (full) {
  const names = results.find(({ job }) => job.kind === "names")?.churned;
  count(names === undefined ? 0 : 1, names === undefined ? 1 : 0);
  console.log(`${NAMES} names: at most ${names?.records[1]} records, ${names?.bytes[1]} bytes`);
}
const clusters = mergeClusterCampaigns(results.flatMap((result) => result.clusters ?? []));
count(clusters.seeds - clusters.broken.length, clusters.broken.length);
console.log(`whole clusters: ${clusters.seeds} seeds, ${clusters.broken.length} broken`);
if (!full) {
  const found = await searchClusterBugs(base);
  count(found, REQUIRED_BUGS - found);
  if (found < REQUIRED_BUGS) console.log(`FAIL only ${found} planted bugs of clusters were caught`);
}

const parts = new Map<string, number>();
for (const { job, cpuMs } of results) {
  parts.set(partOf(job), (parts.get(partOf(job)) ?? 0) + cpuMs);
}
for (const [part, ms] of parts) {
  console.log(`  ${part.padEnd(24)} ${(ms / 1000).toFixed(1).padStart(7)} s of CPU`);
}
const seconds = Math.round((performance.now() - began) / 1000);
console.log(
  `sim: ${passed} passed, ${failed} failed (in ${seconds} s with ${workers} threads)`,
);
Deno.exit(failed > 0 ? 1 : 0);

async function report(protocol: AnyProtocol): Promise<void> {
  const { name, situations } = protocol;
  const of = (kind: Job["kind"]): readonly TimedResult[] =>
    results.filter(({ job }) => job.kind === kind && "protocol" in job && job.protocol === name);
  const campaigns = (kind: Job["kind"]): CampaignResult =>
    mergeCampaigns(protocol, of(kind).map(({ campaign }) => campaign!));
  const found = campaigns("regression");
  let fresh = campaigns("seeds");
  for (let more = 1; full && fresh.missing.length > 0 && more <= MAX_EXTRA_BATCHES; more++) {
    console.log(`${name}: more seeds, to reach: ${fresh.missing.join(", ")}`);
    const further = await runJobs(freshSeeds(protocol, base, more), options);
    fresh = mergeCampaigns(protocol, [fresh, ...further.map(({ campaign }) => campaign!)]);
  }
  for (const { seeds, failures } of [found, fresh]) {
    count(seeds - failures.length, failures.length);
  }
  const { missing } = fresh;
  if (full) {
    for (const situation of missing) console.log(`  never occurred: ${situation}`);
    count(situations.length - missing.length, missing.length);
  }
  const searches = of("bugSearch");
  const caught = searches.filter((search) => search.caught?.caught).length;
  count(caught, searches.length - caught);
  const stored = full ? `${found.seeds} regression cases and ` : "";
  console.log(
    `${name}: ${stored}${fresh.seeds} fresh seeds, ${fresh.events} events; ` +
      `${situations.length - missing.length} of ${situations.length} situations occurred; ` +
      `${caught} of ${searches.length} planted bugs caught`,
  );
}
