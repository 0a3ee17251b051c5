import { type ClusterRunOptions, type ClusterRunResult, runCluster } from "./run.ts";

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

/** The smallest share of completed operations that a campaign is meant to check. */
const MIN_CHECKED_SHARE = 0.95;

/** Reports the fraction of completed operations that were checked, if any workload counts them. */
export function describeCoverage({ counts }: ClusterCampaign): string | undefined {
  const [operations = 0] = counts["operations"] ?? [];
  const [checked = 0] = counts["checked"] ?? [];
  if (operations === 0) return undefined;
  const percent = (Math.floor(1_000 * checked / operations) / 10).toFixed(1);
  const warning = checked < MIN_CHECKED_SHARE * operations
    ? `, BELOW the target of ${100 * MIN_CHECKED_SHARE} %`
    : "";
  return `checked ${checked} of ${operations} operations (${percent} %)${warning}`;
}
