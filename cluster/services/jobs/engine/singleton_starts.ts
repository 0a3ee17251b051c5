import type { Clock } from "../../../../kit/clock.ts";

const INTERVAL_MS = 250;
const MAX_STARTS_PER_INTERVAL = 250;

/** Limits how fast a member starts singletons, since a failover gives it many at once. */
export class SingletonStarts {
  readonly #clock: Clock;
  readonly #waiting = new Set<() => void>();
  #intervalEndMs = -Infinity;
  #count = 0;
  #cancelTimer: (() => void) | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns nothing if a singleton may start now. The promise resolves at its turn, or when `signal` aborts. */
  wait(signal: AbortSignal): Promise<void> | undefined {
    if (signal.aborted || (this.#waiting.size === 0 && this.#take())) return undefined;
    return new Promise((resolve) => {
      const end = (): void => {
        signal.removeEventListener("abort", end);
        this.#waiting.delete(end);
        if (this.#waiting.size === 0) this.#cancelTimer?.();
        resolve();
      };
      signal.addEventListener("abort", end);
      if (this.#waiting.add(end).size === 1) this.#arm();
    });
  }

  #take(): boolean {
    if (this.#clock.now() >= this.#intervalEndMs) this.#beginInterval();
    return ++this.#count <= MAX_STARTS_PER_INTERVAL;
  }

  #beginInterval(): void {
    this.#intervalEndMs = this.#clock.now() + INTERVAL_MS;
    this.#count = 0;
  }

  #arm(): void {
    this.#cancelTimer = this.#clock.setTimer(
      Math.max(0, this.#intervalEndMs - this.#clock.now()),
      () => {
        this.#beginInterval();
        for (const end of this.#waiting) {
          if (!this.#take()) return this.#arm();
          end();
        }
      },
    );
  }
}
