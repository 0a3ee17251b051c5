import type { Clock } from "../../../kit/clock.ts";

/** A commit that takes longer is stalled. */
const STALL_MS = 250;

/**
 * The time of a leader's locks. It stands still while a commit is stalled, as after a follower's
 * crash, since renewals wait behind that commit.
 */
export class LockClock {
  readonly #clock: Clock;
  #originMs: number;
  #commitSinceMs = Infinity;
  #hasLaterCommit = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#originMs = clock.now();
  }

  get nowMs(): number {
    return Math.min(this.#clock.now(), this.#commitSinceMs + STALL_MS) - this.#originMs;
  }

  /** Times a commit, from the end of an earlier one that is being timed. */
  observe(commit: () => Promise<unknown>): void {
    this.#hasLaterCommit = this.#commitSinceMs < Infinity;
    if (this.#hasLaterCommit) return;
    this.#commitSinceMs = this.#clock.now();
    // The leader is still in the step that appends the change.
    void Promise.resolve().then(commit).then(() => {
      this.#originMs += Math.max(0, this.#clock.now() - this.#commitSinceMs - STALL_MS);
      this.#commitSinceMs = Infinity;
      if (this.#hasLaterCommit) this.observe(commit);
    });
  }
}
