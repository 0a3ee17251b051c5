/**
 * Independent units of simulation work, which `pool.ts` distributes among threads.
 *
 * @module
 */
import { readFile } from "node:fs/promises";
import { swim } from "../../gossip/swim/swim.ts";
import {
  campaign,
  type CampaignResult,
  drawn,
  mergeCampaigns,
} from "../../sim/campaign/campaign.ts";
import { churn, type ChurnResult } from "../../sim/campaign/churn.ts";
import {
  type ClusterCampaign,
  type ClusterCampaignOptions,
  runClusters,
} from "../../sim/cluster/campaign.ts";
import { runCluster } from "../../sim/cluster/run.ts";
import { DEFAULT_SCENARIO, type Scenario, scenarioNamed } from "../../sim/cluster/scenario.ts";
import { describePlan, type Plan } from "../../sim/campaign/plan.ts";
import { plantedBugs } from "../../sim/planted/all.ts";
import type { ClusterBug } from "../../sim/planted/cluster.ts";
import { type Caught, describeCaught, searchForBug } from "../../sim/planted/search.ts";
import { plant, plantInCluster } from "../../sim/planted/load.ts";
import type { PlantedBug } from "../../sim/planted/patch.ts";
import type { AnyProtocol } from "../../sim/protocol.ts";
import { protocols } from "../../sim/protocols/all.ts";
import { ViolationError } from "../../sim/violation.ts";
import { sourceDigest } from "../checkout.ts";
import { rootFolder } from "../runtimes.ts";
import { cachingPasses } from "./control_runs.ts";

/** The options common to jobs that run plans. */
interface PlanJob {
  /** The value of `--protocol`. */
  readonly protocol: string;
  /** Whether to print each plan before running it. */
  readonly announced: boolean;
}

/** A unit of work, as plain data that can be sent to a thread. */
export type Job =
  | PlanJob & {
    readonly kind: "seeds";
    readonly from: number;
    readonly count: number;
    readonly nodes?: number;
    readonly maxNodes?: number;
    /** A bug to plant. The job then stops at the first failure. */
    readonly bug?: string;
  }
  | PlanJob & {
    /** Runs the stored regression cases. */
    readonly kind: "regression";
  }
  | {
    readonly kind: "bugSearch";
    readonly protocol: string;
    readonly bug: string;
    readonly from: number;
    readonly rounds: number;
  }
  | {
    /** Cycles node names through a small SWIM cluster. */
    readonly kind: "names";
    readonly names: number;
  }
  | {
    /** Simulates whole clusters. */
    readonly kind: "clusters";
    /** A file in `sim/cluster/scenarios/`. */
    readonly scenario?: string | undefined;
    readonly from: number;
    readonly count: number;
    /** A bug to plant. The job then stops at the first failure. */
    readonly bug?: string;
  };

/** Maximum seeds per job. It is small because an occasional seed costs as much as dozens. */
const MAX_SEEDS_PER_JOB = 10;

/** Splits a seed range into jobs. */
export function seedJobs(
  seeds: Extract<Job, { readonly kind: "seeds" }>,
  workers: number,
): readonly Job[] {
  const { from, count } = seeds;
  const seedsPerJob = Math.max(1, Math.min(MAX_SEEDS_PER_JOB, Math.floor(count / workers / 4)));
  const jobs: Job[] = [];
  for (let played = 0; played < count; played += seedsPerJob) {
    jobs.push({ ...seeds, from: from + played, count: Math.min(seedsPerJob, count - played) });
  }
  return jobs;
}

/** Splits a seed range of a whole-cluster scenario into jobs. */
export function clusterJobs(from: number, count: number, scenario?: string): readonly Job[] {
  return Array.from({ length: Math.ceil(count / MAX_SEEDS_PER_JOB) }, (_, i) => ({
    kind: "clusters",
    scenario,
    from: from + i * MAX_SEEDS_PER_JOB,
    count: Math.min(MAX_SEEDS_PER_JOB, count - i * MAX_SEEDS_PER_JOB),
  }));
}

/** Relative cost of searching for a planted bug; see {@link weightOf}. */
const BUG_SEARCH_WEIGHT = 5000;
/** Relative cost of one whole-cluster seed. */
const CLUSTER_WEIGHT = 500;

/** Estimates a job's relative cost. Expensive jobs start first, so that threads finish together. */
export function weightOf(job: Job): number {
  if (job.kind === "names") return Infinity;
  if (job.kind === "bugSearch") return BUG_SEARCH_WEIGHT;
  if (job.kind === "clusters") return CLUSTER_WEIGHT * job.count;
  if (job.kind === "regression") return 0;
  let weight = 0;
  // Run time is quadratic in the node count.
  for (const { nodes } of drawn(protocolOf(job.protocol), job)) weight += nodes ** 2;
  return weight;
}

/** The result of a {@link Job}. */
export interface JobResult {
  /** Set by seed and regression jobs. */
  readonly campaign?: CampaignResult;
  /** Set by planted-bug searches. */
  readonly caught?: Caught;
  /** Set by churn jobs. */
  readonly churned?: ChurnResult;
  /** Set by whole-cluster jobs. */
  readonly clusters?: ClusterCampaign;
}

/** Runs a job, passing failures and announced plans to `log`. */
export async function perform(job: Job, log: (line: string) => void): Promise<JobResult> {
  switch (job.kind) {
    case "seeds": {
      const { from, count, nodes, maxNodes, bug, announced } = job;
      const shipped = protocolOf(job.protocol);
      const protocol = bug === undefined ? shipped : await plant(shipped, bugOf(shipped, bug));
      const sizes = {
        ...(nodes === undefined ? {} : { nodes }),
        ...(maxNodes === undefined ? {} : { maxNodes }),
      };
      return {
        campaign: campaign({
          protocol,
          plans: drawn(protocol, { ...sizes, from, count }),
          stopAtFailure: bug !== undefined,
          replayFlags: bug === undefined ? "" : ` --bug ${bug}`,
          log,
          ...(announced ? { began: (plan: Plan) => log(describePlan(plan)) } : {}),
        }),
      };
    }
    case "regression": {
      const protocol = protocolOf(job.protocol);
      const found = await regression(job.protocol);
      const results = found.map((plan, i) =>
        campaign({
          protocol,
          plans: [plan],
          replayFlags: ` --regression --entry ${i + 1}`,
          log,
          ...(job.announced ? { began: (plan: Plan) => log(describePlan(plan)) } : {}),
        })
      );
      return { campaign: mergeCampaigns(protocol, results) };
    }
    case "bugSearch": {
      const protocol = protocolOf(job.protocol);
      const bug = bugOf(protocol, job.bug);
      const caught = searchForBug(await plant(protocol, bug), bug, { ...job, shipped: protocol });
      log(describeCaught(caught));
      return { caught };
    }
    case "clusters":
      return { clusters: await runClusters({ ...job, log, ...await clusterRunner(job) }) };
    case "names": {
      const { names } = job;
      try {
        const strategy = swim({ preset: "fast", compression: false });
        return { churned: churn({ seed: 1, strategy, nodes: 8, names, everyMs: 2000 }) };
      } catch (error) {
        if (!(error instanceof ViolationError)) throw error;
        log(`FAIL seed=1 invariant=${error.invariant} (${error.kind}): ${error.message}`);
        return {};
      }
    }
  }
}

/** Loads the runner of a whole-cluster scenario, optionally with a planted bug. */
export async function clusterRunner(
  { scenario: name, bug }: {
    readonly scenario?: string | undefined;
    readonly bug?: string | undefined;
  },
): Promise<Required<Pick<ClusterCampaignOptions, "run" | "stopAtFailure" | "flags">>> {
  const scenario = await scenarioNamed(name);
  const flags = name === undefined ? "" : ` --scenario ${name}`;
  if (bug === undefined) {
    return {
      run: (seed, options) => runCluster(seed, { ...options, scenario }),
      stopAtFailure: false,
      flags,
    };
  }
  const folder = `${rootFolder}.runtimes/planted/controls/${name ?? DEFAULT_SCENARIO}`;
  const control = cachingPasses(runCluster, folder, sourceDigest("code"));
  const run = await plantInCluster(clusterBugOf(scenario, bug), name, control);
  return { run, stopAtFailure: true, flags: `${flags} --bug ${bug}` };
}

/** @throws {RangeError} When the name is unknown. */
export function clusterBugOf({ bugs = [] }: Scenario, name: string): ClusterBug {
  const bug = bugs.find((one) => one.name === name);
  if (bug !== undefined) return bug;
  throw new RangeError(
    `Cannot plant the bug as 'bug' must be one of ${
      bugs.map((one) => one.name).join(", ")
    }: current value is ${name}`,
  );
}

/** Reads the stored regression cases, oldest first. */
export async function regression(protocol: string): Promise<readonly Plan[]> {
  const file = new URL(`../../sim/testdata/regression_${protocol}.json`, import.meta.url);
  const found = JSON.parse(await readFile(file, "utf8")) as readonly { readonly plan: Plan }[];
  return found.map(({ plan }) => plan);
}

/** @throws {RangeError} When the name is unknown. */
export function protocolOf(name: string): AnyProtocol {
  const protocol = protocols.get(name);
  if (protocol !== undefined) return protocol;
  throw new RangeError(
    `Cannot simulate as 'protocol' must be one of ${
      [...protocols.keys()].join(", ")
    }: current value is ${name}`,
  );
}

/** @throws {RangeError} When the name is unknown. */
export function bugOf(protocol: AnyProtocol, name: string): PlantedBug {
  const bugs = plantedBugs.get(protocol.name) ?? [];
  const bug = bugs.find((planted) => planted.name === name);
  if (bug !== undefined) return bug;
  throw new RangeError(
    `Cannot plant the bug as 'bug' must be one of ${
      bugs.map((planted) => planted.name).join(", ")
    }: current value is ${name}`,
  );
}
