import { type ClusterPlayOptions, playCluster, type Played } from "./play.ts";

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

/** Options of {@link playClusters}. */
export interface ClusterCampaignOptions {
  readonly from: number;
  readonly count: number;
  /** Runs one seed, with or without a planted bug. @default {playCluster} */
  readonly play?: (seed: number, options?: ClusterPlayOptions) => Promise<Played>;
  /** Stops after the first failing seed. @default {false} */
  readonly stopAtFailure?: boolean;
  /** Added to the command that replays a seed. */
  readonly flags?: string;
  /** Receives reports of failed seeds. */
  readonly say?: (line: string) => void;
}

/** Runs consecutive seeds. */
export async function playClusters(options: ClusterCampaignOptions): Promise<ClusterCampaign> {
  const { from, count, play = playCluster, stopAtFailure = false, flags = "", say } = options;
  const all: ClusterCampaign[] = [];
  for (let seed = from; seed < from + count; seed++) {
    const { violation, tookMs, counts } = await play(seed);
    all.push({
      seeds: 1,
      broken: violation === undefined ? [] : [{ seed, violation }],
      tookMs,
      counts: Object.fromEntries(
        Object.entries(counts).map(([what, times]) => [what, [times, 1] as const]),
      ),
    });
    if (violation === undefined) continue;
    say?.(`FAIL seed=${seed} at ${Math.round(tookMs)} ms: ${violation}`);
    say?.(`  replay: deno task sim:cluster --seed ${seed}${flags}`);
    if (stopAtFailure) break;
  }
  return joinedClusters(all);
}

/** Merges the results of several campaigns. */
export function joinedClusters(all: readonly ClusterCampaign[]): ClusterCampaign {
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
