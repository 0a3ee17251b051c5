/**
 * `deno task sim:ci` runs each protocol's regression cases, new seeds derived from the commit, and
 * planted bugs. It also runs a churn test and whole-cluster simulations, and compares traces across
 * runtimes. It uses all cores, and CI parses its last line.
 *
 * Only the new seeds vary between commits. The search for each planted bug starts at a seed known
 * to expose it, which keeps it fast and reliable. `deno task sim --planted` measures how many seeds
 * a search needs from any starting point.
 *
 * @module
 */
import { availableParallelism } from "node:os";
import {
  type CampaignResult,
  mergeCampaigns,
  SITUATION_SEEDS,
} from "../../sim/campaign/campaign.ts";
import { plantedBugs } from "../../sim/planted/all.ts";
import type { AnyProtocol } from "../../sim/protocol.ts";
import { protocols } from "../../sim/protocols/all.ts";
import { packages, rootFolder, runtime } from "../runtimes.ts";
import { mergeClusterCampaigns } from "../../sim/cluster/campaign.ts";
import { clusterJobs, type Job, seedJobs, weightOf } from "./jobs.ts";
import { recordedSeeds } from "./planted.ts";
import { runJobs, type TimedResult } from "./pool.ts";
import { help } from "../usage.ts";

/** Number of new seeds per protocol. The default is {@link SITUATION_SEEDS}. */
const FRESH: ReadonlyMap<string, number> = new Map([["scuttlebutt", 500]]);
/**
 * Limit on extra batches of seeds run to reach every situation. The rarest occur in 1 run of 50.
 */
const MAX_EXTRA_BATCHES = 5;
/** Caps the cluster size, because a run with hundreds of nodes can take minutes. */
const MAX_NODES = 60;
/** Number of node names in the churn test. */
const NAMES = 10_000;
/** Whole-cluster seeds are fixed. `deno task sim:cluster` runs others. */
const CLUSTERS = 35;

/** Derives the first seed from the commit, so that a rerun uses the same seeds. */
async function baseSeed(): Promise<number> {
  const { success, stdout } = await new Deno.Command("git", {
    args: ["rev-parse", "HEAD"],
    cwd: rootFolder,
    stderr: "null",
  }).output().catch(() => ({ success: false, stdout: new Uint8Array() }));
  const commit = new TextDecoder().decode(stdout).trim();
  if (!success || !/^[0-9a-f]{40}/.test(commit)) {
    console.log("no commit to derive seeds from: they begin at 1");
    return 1;
  }
  const base = parseInt(commit.slice(0, 8), 16);
  console.log(`commit ${commit}: seeds from ${base}`);
  return base;
}

/** Returns a job's category in the timing report. */
function partOf(job: Job): string {
  if (job.kind === "clusters") return "whole clusters";
  return job.kind === "names" ? `${job.names} names` : `${job.protocol} ${job.kind}`;
}

/** Builds a batch of new seeds. `more` is the number of earlier batches. */
function freshSeeds({ name }: AnyProtocol, base: number, more = 0): readonly Job[] {
  const count = FRESH.get(name) ?? SITUATION_SEEDS;
  const common = { protocol: name, announced: false, maxNodes: MAX_NODES };
  return seedJobs({ ...common, kind: "seeds", from: base + more * count, count }, workers);
}

function jobsOf(protocol: AnyProtocol, base: number): readonly Job[] {
  const { name } = protocol;
  const jobs: Job[] = [
    { kind: "regression", protocol: name, announced: false },
    ...freshSeeds(protocol, base),
  ];
  for (const bug of plantedBugs.get(name) ?? []) {
    const from = recorded[name]?.[bug.name] ?? 1;
    jobs.push({ kind: "bugSearch", protocol: name, bug: bug.name, from, rounds: 1 });
  }
  return jobs;
}

/** Collects the trace hashes of sample seeds on each runtime. */
async function traces(): Promise<ReadonlyMap<string, string>> {
  await packages();
  const found = new Map<string, string>();
  for (const name of ["deno", "bun", "node"] as const) {
    const flags = name === "deno" ? ["run", "--no-lock", "-A"] : [];
    const { stdout, stderr, code } = await new Deno.Command(await runtime(name), {
      args: [...flags, "sim/campaign/_harness_trace.ts"],
      cwd: rootFolder,
      stdin: "null",
      env: { NO_COLOR: "1" },
    }).output();
    const text = new TextDecoder();
    found.set(name, code === 0 ? text.decode(stdout).trim() : text.decode(stderr));
  }
  return found;
}

const began = performance.now();
help(import.meta.url);
const base = await baseSeed();
const recorded = await recordedSeeds();
const workers = availableParallelism();
const jobs: readonly Job[] = [
  ...[...protocols.values()].flatMap((protocol) => jobsOf(protocol, base)),
  { kind: "names", names: NAMES },
  ...clusterJobs(1, CLUSTERS),
];
const options = {
  workers,
  weight: weightOf,
  log: (line: string): void => {
    if (/^(FAIL| {2})|NOT CAUGHT/.test(line)) console.log(`  ${line}`);
  },
};
const [done, traceHashes] = await Promise.all([runJobs(jobs, options), traces()]);
const results = jobs.map((job, i) => ({ job, ...done[i]! }));
let [passed, failed] = [0, 0];
const count = (good: number, bad: number): void => {
  passed += good;
  failed += bad;
};
for (const protocol of protocols.values()) await report(protocol);
const names = results.find(({ job }) => job.kind === "names")?.churned;
count(names === undefined ? 0 : 1, names === undefined ? 1 : 0);
console.log(`${NAMES} names: at most ${names?.records[1]} records, ${names?.bytes[1]} bytes`);
const clusters = mergeClusterCampaigns(results.flatMap((result) => result.clusters ?? []));
count(clusters.seeds - clusters.broken.length, clusters.broken.length);
console.log(`whole clusters: ${clusters.seeds} seeds, ${clusters.broken.length} broken`);
const agree = new Set(traceHashes.values()).size === 1;
count(agree ? 1 : 0, agree ? 0 : 1);
console.log(`traces: ${agree ? `equal in ${[...traceHashes.keys()].join(", ")}` : "they DIFFER"}`);
if (!agree) { for (const [name, trace] of traceHashes) console.log(`  ${name}: ${trace}`); }

const parts = new Map<string, number>();
for (const { job, elapsedMs } of results) {
  parts.set(partOf(job), (parts.get(partOf(job)) ?? 0) + elapsedMs);
}
for (const [part, ms] of parts) {
  console.log(`  ${part.padEnd(24)} ${(ms / 1000).toFixed(1).padStart(7)} s of one thread`);
}
const seconds = Math.round((performance.now() - began) / 1000);
console.log(
  `sim: ${passed} passed, ${failed} failed (seeds, situations, planted bugs, names, clusters and ` +
    `traces, in ${seconds} s with ${workers} threads)`,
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
  for (let more = 1; fresh.missing.length > 0 && more <= MAX_EXTRA_BATCHES; more++) {
    console.log(`${name}: more seeds, to reach: ${fresh.missing.join(", ")}`);
    const further = await runJobs(freshSeeds(protocol, base, more), options);
    fresh = mergeCampaigns(protocol, [fresh, ...further.map(({ campaign }) => campaign!)]);
  }
  for (const { seeds, failures } of [found, fresh]) {
    count(seeds - failures.length, failures.length);
  }
  const { missing } = fresh;
  for (const situation of missing) console.log(`  never occurred: ${situation}`);
  count(situations.length - missing.length, missing.length);
  const searches = of("bugSearch");
  const caught = searches.filter((search) => search.caught?.caught).length;
  count(caught, searches.length - caught);
  console.log(
    `${name}: ${found.seeds} regression cases and ${fresh.seeds} fresh seeds, ${fresh.events} events; ` +
      `${situations.length - missing.length} of ${situations.length} situations occurred; ` +
      `${caught} of ${searches.length} planted bugs caught`,
  );
}
