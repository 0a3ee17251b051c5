import { type ClusterRunOptions, type ClusterRunResult, runCluster } from "./run.ts";
import type { Scenario } from "./scenario.ts";

/** A seed that violated an invariant. */
export interface BrokenSeed {
  readonly seed: number;
  readonly violation: string;
}

/** The combined results of many seeds. */
export interface ClusterCampaign {
  readonly seeds: number;
  readonly broken: readonly BrokenSeed[];
  /** Total virtual time. */
  readonly tookMs: number;
  /** Occurrences of each event, and the number of seeds with at least one. */
  readonly counts: Readonly<Record<string, readonly [times: number, seeds: number]>>;
}

/** Options of {@link runClusters}. */
export interface ClusterCampaignOptions {
  readonly from: number;
  readonly count: number;
  /** Runs one seed, with or without a planted bug. @default {runCluster} */
  readonly run?: (seed: number, options?: ClusterRunOptions) => Promise<ClusterRunResult>;
  /** Stops after the first failing seed. @default {false} */
  readonly stopAtFailure?: boolean;
  /** Added to the command that replays a seed. */
  readonly flags?: string;
  /** Receives reports of failed seeds. */
  readonly log?: (line: string) => void;
}

/** Runs consecutive seeds. */
export async function runClusters(options: ClusterCampaignOptions): Promise<ClusterCampaign> {
  const { from, count, run = runCluster, stopAtFailure = false, flags = "", log } = options;
  const all: ClusterCampaign[] = [];
  for (let seed = from; seed < from + count; seed++) {
    const { violation, tookMs, counts } = await run(seed);
    all.push({
      seeds: 1,
      broken: violation === undefined ? [] : [{ seed, violation }],
      tookMs,
      counts: Object.fromEntries(
        Object.entries(counts).map(([what, times]) => [what, [times, 1] as const]),
      ),
    });
    if (violation === undefined) continue;
    log?.(`FAIL seed=${seed} at ${Math.round(tookMs)} ms: ${violation}`);
    log?.(`  replay: deno task sim:cluster --seed ${seed}${flags}`);
    if (stopAtFailure) break;
  }
  return mergeClusterCampaigns(all);
}

/** Merges the results of several campaigns. */
export function mergeClusterCampaigns(all: readonly ClusterCampaign[]): ClusterCampaign {
  const counts: Record<string, readonly [number, number]> = {};
  for (const one of all) {
    for (const [what, [times, seeds]] of Object.entries(one.counts)) {
      const [before, seedsBefore] = counts[what] ?? [0, 0];
      counts[what] = [before + times, seedsBefore + seeds];
    }
  }
  return {
    seeds: all.reduce((sum, { seeds }) => sum + seeds, 0),
    broken: all.flatMap(({ broken }) => broken),
    tookMs: all.reduce((sum, { tookMs }) => sum + tookMs, 0),
    counts,
  };
}

/** The smallest share of completed operations that a campaign must check, unless its scenario states another. */
const MIN_CHECKED_PERCENT = 95;
/** In a shorter campaign, one seed with a documented loss can decide the share. */
const MIN_JUDGED_SEEDS = 100;

/** The share of a campaign's completed operations that were checked. */
export interface Coverage {
  readonly text: string;
  /** Whether it fails the campaign. */
  readonly isTooLow: boolean;
}

/** Compares the checked operations with the scenario's target, if any workload counts them. */
export function coverageOf(
  { seeds, counts }: ClusterCampaign,
  { checkedTarget }: Pick<Scenario, "checkedTarget">,
): Coverage | undefined {
  const [operations = 0] = counts["operations"] ?? [];
  const [checked = 0] = counts["checked"] ?? [];
  if (operations === 0) return undefined;
  const targetPercent = checkedTarget?.percent ?? MIN_CHECKED_PERCENT;
  const percent = (Math.floor(1_000 * checked / operations) / 10).toFixed(1);
  const isBelow = 100 * checked < targetPercent * operations;
  const isTooLow = isBelow && seeds >= MIN_JUDGED_SEEDS;
  const lines = [
    `${isTooLow ? "FAIL " : ""}checked ${checked} of ${operations} operations (${percent} %)${
      isBelow ? `, BELOW the target of ${targetPercent} %` : ""
    }`,
    ...checkedTarget ? [`  the target is ${targetPercent} %, as ${checkedTarget.reason}`] : [],
  ];
  return { text: lines.join("\n"), isTooLow };
}
