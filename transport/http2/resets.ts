/**
 * Client-side rate limiting of a session's stream resets.
 *
 * To mitigate Rapid Reset (CVE-2023-44487), Node and Bun servers terminate a session that resets
 * streams too fast, along with all its connections. New streams therefore use another session while
 * this one's budget is exhausted.
 *
 * @module
 */

/** The burst limit, slightly below nghttp2's 1,000. */
const MAX_BURST = 800;

/** The sustained rate; nghttp2 allows 33. */
const PER_SECOND = 30;

/** A leaky bucket of stream resets. */
export class ResetBudget {
  #level = 0;
  #at = 0;

  /** Records a reset. `now` is monotonic, in milliseconds. */
  add(now: number): void {
    this.#drain(now);
    this.#level++;
  }

  /** Whether the budget allows resetting this many streams now. */
  allow(streams: number, now: number): boolean {
    this.#drain(now);
    return this.#level + streams <= MAX_BURST;
  }

  #drain(now: number): void {
    this.#level = Math.max(0, this.#level - (now - this.#at) / 1_000 * PER_SECOND);
    this.#at = now;
  }
}
