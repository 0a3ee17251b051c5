import type { Clock } from "../../../../kit/clock.ts";

/** A commit that takes longer is stalled. */
const STALL_MS = 250;
/** A refused sender tries again within this time, or is gone. */
const RETRY_TIMEOUT_MS = 2_000;
const MAX_REFUSED_SENDERS = 1_024;

/**
 * The time of a leader's locks. It stands still while a commit is stalled, as after a follower's
 * crash, and while a sender's batch is refused, since renewals and results wait behind either.
 */
export class LockClock {
  readonly #clock: Clock;
  /** Until when each refused sender stops the clock, the latest last. */
  readonly #refused = new Map<string, number>();
  #refusedUntilMs = -Infinity;
  #lockMs = 0;
  #updatedMs: number;
  #commitSinceMs = Infinity;
  #hasLaterCommit = false;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#updatedMs = clock.now();
  }

  get nowMs(): number {
    this.#update();
    return this.#lockMs;
  }

  /** Times a commit, from the end of an earlier one that is being timed. */
  observe(commit: () => Promise<unknown>): void {
    this.#hasLaterCommit = this.#commitSinceMs < Infinity;
    if (this.#hasLaterCommit) return;
    this.#commitSinceMs = this.#clock.now();
    // The leader is still in the step that appends the change.
    void Promise.resolve().then(commit).then(() => {
      this.#update();
      this.#commitSinceMs = Infinity;
      if (this.#hasLaterCommit) this.observe(commit);
    });
  }

  /** Stops the clock until the sender is admitted, or has stopped trying. */
  refuse(sender: string): void {
    this.#update();
    const refused = this.#refused;
    refused.delete(sender);
    if (refused.size >= MAX_REFUSED_SENDERS) refused.delete(refused.keys().next().value!);
    refused.set(sender, this.#refusedUntilMs = this.#updatedMs + RETRY_TIMEOUT_MS);
  }

  admit(sender: string): void {
    if (!this.#refused.delete(sender)) return;
    this.#update();
    this.#refusedUntilMs = Math.max(...this.#refused.values());
  }

  #update(): void {
    const fromMs = Math.max(this.#updatedMs, this.#refusedUntilMs);
    this.#updatedMs = this.#clock.now();
    this.#lockMs += Math.max(0, Math.min(this.#updatedMs, this.#commitSinceMs + STALL_MS) - fromMs);
  }
}
