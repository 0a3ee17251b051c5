/**
 * Adapts the concurrency of a thread's workers to its event loop.
 *
 * A job's calls and timers look like those of a request, so only fewer jobs at once shorten the
 * requests' wait. A slot whose job ends while the thread is behind is therefore held, and claims later.
 *
 * @module
 */
import type { Clock } from "../clock.ts";
import { Queue } from "../pure/queue.ts";

const CHECK_INTERVAL_MS = 4;
/** Slots return at this fraction of the thread's capacity in any case, or requests could starve the jobs. */
const MIN_SHARE = 1 / 8;
/** A late check releases no more than the jobs that fit this time. */
const MAX_BURST_MS = 16;

/** Options of {@link ClaimGate}. */
export interface ClaimGateOptions {
  readonly clock: Clock;
  readonly isBehind: (nowMs: number) => boolean;
  /** The estimated time for which a job occupies the thread. */
  readonly costMs: () => number;
}

/** Limits how many tasks a thread's workers claim when its event loop is busy. */
export class ClaimGate {
  readonly #options: ClaimGateOptions;
  readonly #held = new Queue<() => void>();
  #claimedMs = -Infinity;
  #grownMs = -Infinity;
  #cancelCheck: (() => void) | undefined;

  constructor(options: ClaimGateOptions) {
    this.#options = options;
  }

  /** Call when a job has ended. Returns a promise if its slot must wait for that before it claims. */
  admit(nowMs: number): Promise<void> | undefined {
    if (!this.#options.isBehind(nowMs)) {
      this.#claimedMs = nowMs;
      if (this.#held.size === 0) return undefined;
      // Slots take turns, so that a backlog starves no other queue.
      this.#release(1);
    }
    this.#scheduleCheck();
    return new Promise((resolve) => this.#held.push(resolve));
  }

  /** Releases all slots. The thread must not be behind afterwards. */
  close(): void {
    this.#cancelCheck?.();
    this.#release(Infinity);
  }

  #scheduleCheck(): void {
    this.#cancelCheck ??= this.#options.clock.setTimer(CHECK_INTERVAL_MS, this.#check);
  }

  readonly #check = (): void => {
    const { clock, isBehind, costMs } = this.#options;
    const nowMs = clock.now();
    const unusedMs = isBehind(nowMs) ? 0 : nowMs - this.#claimedMs;
    const budgetMs = Math.max(unusedMs, MIN_SHARE * (nowMs - this.#grownMs));
    if (budgetMs >= costMs()) {
      this.#claimedMs = this.#grownMs = nowMs;
      this.#release(Math.floor(Math.min(budgetMs, MAX_BURST_MS) / costMs()) || 1);
    }
    this.#cancelCheck = undefined;
    if (this.#held.size > 0) this.#scheduleCheck();
  };

  #release(count: number): void {
    while (count-- > 0 && this.#held.size > 0) this.#held.shift()();
  }
}
