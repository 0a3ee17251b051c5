/** Times this close to 2⁶⁴ are rejected, because further ticks could overflow. */
const GUARD = 1n << 32n;
const LIMIT = (1n << 64n) - GUARD;
/**
 * Maximum lead of a received time. A cluster's clock advances by at most dozens per second, so
 * correct clocks would need a thousand years to diverge this far.
 */
const MAX_JUMP = 1n << 40n;

/** A uint64 Lamport clock, which starts at 0. */
export class LamportClock {
  #now: bigint;

  constructor(now = 0n) {
    this.#now = now;
  }

  /** The current time. */
  get now(): bigint {
    return this.#now;
  }

  /** Whether {@link observe} would accept this time. */
  isSane(time: bigint): boolean {
    return time >= 0n && time <= this.#now + MAX_JUMP && time < LIMIT;
  }

  /** Advances by one and returns the new time. */
  tick(): bigint {
    this.#now += 1n;
    return this.#now;
  }

  /**
   * Advances past `time` if it is at or after the current time.
   *
   * A time more than 2⁴⁰ ahead is rejected but advances the clock by 2⁴⁰. An attacker therefore
   * needs 16 million messages to exhaust a clock, and peers catch up with an inflated clock in a
   * few messages. Within 2³² of 2⁶⁴ the clock does not advance.
   *
   * @returns Whether the time was accepted.
   */
  observe(time: bigint): boolean {
    const sane = this.isSane(time);
    if (sane) {
      if (time >= this.#now) this.#now = time + 1n;
    } else if (time > this.#now && this.#now + MAX_JUMP < LIMIT) this.#now += MAX_JUMP;
    return sane;
  }
}
