/**
 * Decides whether a write and its sync run inline on the event loop, or in the thread pool.
 *
 * On a fast disk, the wake-ups and context switches of two pool calls cost more than the I/O.
 * Inline calls avoid them but block the event loop. They are therefore used only for small writes,
 * while the disk is measured to be fast, and not soon after a stall.
 *
 * @module
 */

/** Larger writes use the pool, whose overhead is then negligible. */
export const MAX_INLINE_BYTES: number = 32 * 1024;

/** The weight of a measurement in the moving average. */
const WEIGHT = 1 / 8;
/**
 * An inline sync that takes this multiple of the limit is a stall. Heartbeats tolerate shorter
 * delays.
 */
const STALL_FACTOR = 32;
/** The time without inline writes after a stall. It doubles if another stall follows soon. */
const MIN_PAUSE_MS = 1_000;
const MAX_PAUSE_MS = 60_000;

/** Decides from the reported durations of earlier writes. It reads no clock. */
export class InlineSync {
  readonly #belowMs: number;
  /** Unknown at first: the first write is measured in the pool. */
  #meanMs = Infinity;
  #pausedUntil = -Infinity;
  #pauseMs = 0;

  /**
   * @param belowMs Writes run inline while their mean duration, including the sync, is below this.
   * 0 disables it.
   */
  constructor(belowMs: number) {
    this.#belowMs = belowMs;
  }

  /** Whether a write of this size should run inline now. */
  allows(bytes: number, now: number): boolean {
    return this.#meanMs < this.#belowMs && bytes <= MAX_INLINE_BYTES && now >= this.#pausedUntil;
  }

  /** Records that a write and sync took `ms`, including any pool overhead, and ended at `now`. */
  took(ms: number, inline: boolean, now: number): void {
    this.#meanMs = this.#meanMs === Infinity ? ms : this.#meanMs + (ms - this.#meanMs) * WEIGHT;
    if (!inline || ms <= this.#belowMs * STALL_FACTOR) return;
    const isSoon = now - this.#pausedUntil < this.#pauseMs;
    this.#pauseMs = isSoon ? Math.min(this.#pauseMs * 2, MAX_PAUSE_MS) : MIN_PAUSE_MS;
    this.#pausedUntil = now + this.#pauseMs;
  }
}
