import type { Clock } from "../../kit/clock.ts";

interface Timeout {
  readonly dueMs: number;
  readonly expire: () => void;
}

/** Many timeouts on one timer. They expire in the order of their creation, so all should have the same length. */
export class Timeouts {
  readonly #clock: Clock;
  readonly #pending = new Set<Timeout>();
  #cancelTimer: (() => void) | undefined;
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @returns Cancels the timeout. */
  add(afterMs: number, expire: () => void): () => void {
    if (this.#isClosed) return this.#clock.setTimer(0, expire);
    const timeout = { dueMs: this.#clock.now() + afterMs, expire };
    this.#pending.add(timeout);
    this.#cancelTimer ??= this.#clock.setTimer(afterMs, this.#expireDue);
    return () => void this.#pending.delete(timeout);
  }

  /** Expires all timeouts now, and later ones without delay. */
  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
    this.#expireDue();
  }

  readonly #expireDue = () => {
    const nowMs = this.#isClosed ? Infinity : this.#clock.now();
    for (const timeout of this.#pending) {
      if (timeout.dueMs > nowMs) {
        this.#cancelTimer = this.#clock.setTimer(Math.ceil(timeout.dueMs - nowMs), this.#expireDue);
        return;
      }
      this.#pending.delete(timeout);
      timeout.expire();
    }
    this.#cancelTimer = undefined;
  };
}
