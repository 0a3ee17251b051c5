/** Transfers may add this much to a commit. It covers a few chunks, and a turn of the scheduler. */
const TOLERATED_MS = 15;
/** How long transfers yield, as a multiple of the delay beyond that. */
const YIELD_FACTOR = 10;
/** One long pause, such as a garbage collection, must not slow transfers for longer. */
const MAX_YIELD_MS = 500;
/** The weight of one commit in the usual time. */
const WEIGHT = 1 / 8;

/**
 * Tells whether a member's transfers delay its writes. It compares commits with their usual time,
 * since throttling does not help writes that wait for a slow disk or a distant follower.
 */
export class WriteDelay {
  #usualMs = 0;
  #excessiveUntilMs = -Infinity;

  /** Records the time from a change's append to its commit. */
  committed(tookMs: number, isTransferring: boolean, nowMs: number): void {
    const delayMs = tookMs - this.#usualMs;
    // Neither a transfer's delays nor the wait for a failed follower may become usual.
    this.#usualMs += WEIGHT * Math.min(delayMs, isTransferring ? 0 : TOLERATED_MS);
    if (!isTransferring) return;
    const yieldMs = Math.min(MAX_YIELD_MS, YIELD_FACTOR * (delayMs - TOLERATED_MS));
    this.#excessiveUntilMs = Math.max(this.#excessiveUntilMs, nowMs + yieldMs);
  }

  /** Whether transfers should yield to writes. */
  isExcessive(nowMs: number): boolean {
    return nowMs < this.#excessiveUntilMs;
  }
}
