/**
 * The one timer of a driver.
 *
 * @module
 */
import type { Clock } from "../clock.ts";

/**
 * A timer that is later than this indicates a blocked event loop. Packets may be queued in the
 * runtime, so the timeout waits one turn, and responses that have already arrived still count.
 */
const stallMs = 20;

/** Options of {@link DeadlineTimer}. */
export interface DeadlineTimerOptions {
  /** Provides the timer. */
  readonly clock: Clock;
  /** The deadline has passed. */
  readonly expired: () => void;
  /** A timer fired, this much after its deadline. */
  readonly fired: (latenessMs: number) => void;
}

/** Calls `expired` when a deadline that may move has passed. */
export class DeadlineTimer {
  readonly #options: DeadlineTimerOptions;
  #cancel: (() => void) | undefined;
  #deadline = Infinity;

  /** Creates a timer that is not set. */
  constructor(options: DeadlineTimerOptions) {
    this.#options = options;
  }

  /** Sets the timer to `deadline`, an instant of the clock; `Infinity`: never. */
  arm(deadline: number): void {
    if (this.#cancel !== undefined) {
      if (deadline === this.#deadline) return;
      const now = this.#options.clock.now();
      // The timeout is already pending. Inputs that move an overdue deadline must not postpone it
      // forever.
      if (deadline <= now && this.#deadline <= now) return;
      this.cancel();
    }
    if (deadline === Infinity) return;
    this.#deadline = deadline;
    this.#set(Math.max(0, deadline - this.#options.clock.now()), () => this.#fire());
  }

  /** Cancels the timer. */
  cancel(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #set(afterMs: number, fire: () => void): void {
    this.#cancel = this.#options.clock.setTimer(afterMs, fire);
  }

  #fire(): void {
    const latenessMs = this.#options.clock.now() - this.#deadline;
    this.#options.fired(Math.max(0, latenessMs));
    if (latenessMs > stallMs) this.#set(0, () => this.#expire());
    else this.#expire();
  }

  #expire(): void {
    this.#cancel = undefined;
    this.#options.expired();
  }
}

/** Whether a timer this late indicates a stall. */
export function isStall(latenessMs: number): boolean {
  return latenessMs > stallMs;
}
