/**
 * A driver's time source: a monotonic clock and one-shot timers. It is injected, so that tests can
 * run in virtual time.
 *
 * @module
 */
import type { KeepAlive } from "./keep_alive.ts";
import { LONGEST_MS } from "./scheduling/system_timeouts.ts";

/** Monotonic time. Readings of different clocks are not comparable. */
export interface Clock {
  /** Milliseconds since an arbitrary origin. It never decreases. */
  now(): number;
  /**
   * Calls `fire` once, not before `afterMs` milliseconds have passed, and never synchronously.
   *
   * @returns Cancels the timer; without effect once it fired.
   */
  setTimer(afterMs: number, fire: () => void): () => void;
}

/**
 * The system clock: `performance.now` and `setTimeout`. Its timers keep the process alive.
 *
 * @example Usage
 * ```ts
 * import { systemClock } from "@ck/cluster/membership";
 * import { assertGreaterOrEqual } from "@std/assert";
 *
 * const clock = systemClock();
 * const before = clock.now();
 * await new Promise<void>((resolve) => void clock.setTimer(1, resolve));
 *
 * assertGreaterOrEqual(clock.now() - before, 1);
 * ```
 */
export function systemClock(): Clock {
  return systemClockOf(undefined);
}

/** What the system clock uses of the runtime. */
export interface Timers {
  readonly performance: { now(): number };
  setTimeout(act: () => void, afterMs: number): ReturnType<typeof setTimeout>;
  clearTimeout(timer: ReturnType<typeof setTimeout> | undefined): void;
}

/** {@link systemClock} for a component that may stop keeping the process alive. */
export function systemClockOf(
  keepAlive: KeepAlive | undefined,
  timers: Timers = globalThis,
): Clock {
  // Bun compiles the callers again and again if this reads `performance` through `timers`.
  const now = timers === globalThis ? () => performance.now() : () => timers.performance.now();
  return Object.freeze({
    now,
    setTimer(afterMs: number, fire: () => void): () => void {
      const due = now() + afterMs;
      let timer: ReturnType<typeof setTimeout> | undefined;
      let untrack: (() => void) | undefined;
      // Rounded up, and checked on firing: a timeout may fire a fraction of a millisecond before its time.
      const arm = () => {
        timer = timers.setTimeout(() => {
          untrack?.();
          if (now() < due) arm();
          else fire();
        }, Math.min(Math.max(0, Math.ceil(due - now())), LONGEST_MS));
        untrack = keepAlive?.add(timer);
      };
      arm();
      return () => {
        untrack?.();
        timers.clearTimeout(timer);
      };
    },
  });
}
