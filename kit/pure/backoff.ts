/**
 * The formulas of exponential backoff.
 *
 * @module
 */

/** `firstMs × 2^doublings`, but at most `maxMs`. `firstMs` must be positive if `doublings` is unbounded. */
export function exponentialBackoffMs(firstMs: number, doublings: number, maxMs: number): number {
  return Math.min(maxMs, firstMs * 2 ** doublings);
}

/** Equal jitter: between half of `delayMs` and all of it, for a `draw` in [0, 1). */
export function withEqualJitter(delayMs: number, draw: number): number {
  return delayMs * (0.5 + draw / 2);
}
