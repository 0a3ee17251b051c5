/**
 * A driver's time source: a monotonic clock and one-shot timers. It is injected, so that tests can
 * run in virtual time.
 *
 * @module
 */
import type { KeepAlive } from "./keep_alive.ts";
import { timeout } from "./scheduling/system_timeouts.ts";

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

/** {@link systemClock} for a component that may stop keeping the process alive. */
export function systemClockOf(keepAlive: KeepAlive | undefined): Clock {
  return Object.freeze({
    now: () => performance.now(),
    setTimer(afterMs: number, fire: () => void): () => void {
      const due = performance.now() + afterMs;
      let timer: ReturnType<typeof setTimeout> | undefined;
      let untrack: (() => void) | undefined;
      // Rounded up, and checked on firing: a timeout may fire a fraction of a millisecond before its time.
      const arm = () => {
        timer = timeout(Math.max(0, Math.ceil(due - performance.now())), () => {
          untrack?.();
          if (performance.now() < due) arm();
          else fire();
        });
        // Early versions of Deno 2 return a number.
        if (typeof timer === "object") untrack = keepAlive?.add(timer);
      };
      arm();
      return () => {
        untrack?.();
        clearTimeout(timer);
      };
    },
  });
}
