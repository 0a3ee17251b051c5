import { Durations } from "../../../kit/pure/durations.ts";
import type { PhiEstimator } from "../../phi.ts";
import type { DigestEntry } from "../messages.ts";

/** Weight of the latest page in the moving average. */
const WEIGHT = 1 / 16;

/** Histogram buckets for heartbeat intervals; 50 is the minimum gossip interval. */
const GAP_BOUNDS_MS = [
  50,
  100,
  250,
  500,
  1000,
  2500,
  5000,
  10_000,
  25_000,
  50_000,
  100_000,
  250_000,
];

/**
 * Weight, in samples, of the cluster-wide mean in each peer's mean. All heartbeats use the same
 * relays, so their intervals are similar. One peer's samples (at most a hundred) are noisy: among a
 * hundred observers, some would detect a failure seconds late and others seconds early.
 */
export const COMMON_WEIGHT = 100;

/** The mean gap between heartbeats over all these peers; `undefined` when there is none. */
export function commonMeanMs(peers: readonly PhiEstimator[]): number | undefined {
  if (peers.length === 0) return undefined;
  return peers.reduce((sum, { ownMeanMs }) => sum + ownMeanMs, 0) / peers.length;
}

/**
 * Measures the fraction of the cluster that a digest page covers, which determines the expected
 * heartbeat interval.
 *
 * On average two pages arrive per round, and half their entries are stale. With full digests, a
 * node's heartbeat therefore advances about every 1.5 rounds. With coverage `c` it advances every
 * `1/c` to `2/c` rounds, because half a page is reserved for recently changed nodes. Such a node is
 * listed every round and then not for `1/c` rounds or more, so its past intervals are a poor
 * predictor.
 */
export class DigestCoverage {
  /** Intervals between consecutive heartbeats of the same node. */
  readonly gaps: Durations = new Durations(GAP_BOUNDS_MS);
  readonly #intervalMs: number;
  #part = 1;

  /** Starts by assuming full coverage. */
  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /**
   * Records a received page. `known` is the node count that its sender reports; `others` is the
   * number of peers known locally, which bounds a false report.
   */
  page(page: readonly DigestEntry[], known: number, others: number): void {
    let listed = 0;
    for (const { want } of page) if (!want) listed++;
    // The sender always lists itself.
    const part = Math.min(1, Math.max(1, listed) / Math.max(1, Math.min(known, others)));
    this.#part += (part - this.#part) * WEIGHT;
  }

  /** The mean fraction of the cluster that a page lists, in (0, 1]. */
  get part(): number {
    return this.#part;
  }

  /** Lower bound on the mean heartbeat interval: `1/c - 0.5` gossip intervals. */
  get minMeanMs(): number {
    return this.#intervalMs * (1 / this.#part - 0.5);
  }
}
