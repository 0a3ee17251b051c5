import { Durations } from "../../../kit/pure/durations.ts";
import type { PhiEstimator } from "../../phi.ts";
import type { DigestEntry } from "../messages.ts";

/** How much the last page counts for in the mean. */
const WEIGHT = 1 / 16;

/** Bounds between which gaps of heartbeats are counted; 50 is the shortest interval. */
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
 * Gaps for which the mean of all peers counts in that of each. Heartbeats of all come by the same relays, so their gaps are much alike, and
 * one peer's own, a hundred at most, would tell them apart by chance: the unluckiest of a hundred judges would be seconds late, and the
 * rashest one seconds early.
 */
export const COMMON_WEIGHT = 100;

/** The mean gap between heartbeats over all these peers; `undefined` when there is none. */
export function commonMeanMs(peers: readonly PhiEstimator[]): number | undefined {
  if (peers.length === 0) return undefined;
  return peers.reduce((sum, { ownMeanMs }) => sum + ownMeanMs, 0) / peers.length;
}

/**
 * Measures how much of the cluster a page of a peer's digest tells of, and from that, how long a healthy node may be silent.
 *
 * Two pages a round come in on average, and half of their news is old. So with whole digests a heartbeat of each node is news about every
 * 1.5 rounds; with pages that list a part `c` of the nodes, every `1/c` rounds to twice that, as half a page is for those that changed
 * lately. A node in that half is heard each round and for `1/c` rounds and more after it left it: its own past gaps are no measure then.
 */
export class DigestCoverage {
  /** How long it took until the next heartbeat of the same node was heard. */
  readonly gaps: Durations = new Durations(GAP_BOUNDS_MS);
  readonly #intervalMs: number;
  #part = 1;

  /** Begins with the belief that pages are whole. */
  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /**
   * A page came. `known`: how many nodes its sender says to know; `others`: how many other nodes are known here, which bounds what a liar
   * can claim.
   */
  page(page: readonly DigestEntry[], known: number, others: number): void {
    let listed = 0;
    for (const { want } of page) if (!want) listed++;
    // Whoever sends a page lists itself.
    const part = Math.min(1, Math.max(1, listed) / Math.max(1, Math.min(known, others)));
    this.#part += (part - this.#part) * WEIGHT;
  }

  /** The part of the cluster that a page lists on average: above 0, and at most 1. */
  get part(): number {
    return this.#part;
  }

  /** A mean gap between heartbeats below this is no measure: half an interval with whole digests, and half an interval short of `1/c`. */
  get leastMeanMs(): number {
    return this.#intervalMs * (1 / this.#part - 0.5);
  }
}
