/**
 * Streams that were reset on one session, as its server counts them.
 *
 * Servers on Node and Bun end the whole session of a client that resets streams faster than this, as an attacker would (CVE-2023-44487), and with
 * it every other connection that it carries. So the next stream goes over another session while there is no room on this one.
 *
 * @module
 */

/** The burst limit, slightly below nghttp2's 1,000. */
const MAX_AT_ONCE = 800;

/** The sustained rate; nghttp2 allows 33. */
const PER_SECOND = 30;

/** A leaky bucket of stream resets. */
export class Resets {
  #level = 0;
  #at = 0;

  /** Notes one. `now` is monotonic, in milliseconds. */
  add(now: number): void {
    this.#drain(now);
    this.#level++;
  }

  /** Whether as many as this could still be reset now. */
  allow(streams: number, now: number): boolean {
    this.#drain(now);
    return this.#level + streams <= MAX_AT_ONCE;
  }

  #drain(now: number): void {
    this.#level = Math.max(0, this.#level - (now - this.#at) / 1_000 * PER_SECOND);
    this.#at = now;
  }
}
