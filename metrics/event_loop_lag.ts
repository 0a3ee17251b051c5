/**
 * Measures event loop lag with a timer.
 *
 * @module
 */
import { notify } from "../kit/logger.ts";
import { clearTimeout, setTimeout } from "node:timers";
import type { Clock } from "../kit/clock.ts";
import { assertOptions, assertRange } from "../kit/pure/arguments.ts";

/** Options of {@link eventLoopLag}. */
export interface EventLoopLagOptions {
  /**
   * The sampling interval, 10 to 60000 ms. A stall at least this long is always detected, and
   * underestimated by at most one interval. A shorter one is detected only if it overlaps a sample.
   *
   * @default {100}
   */
  readonly intervalMs?: number;
  /** Called with each sample, in ms. Must not throw. */
  readonly onSample?: (lagMs: number) => void;
  /** The default is the system clock, with a timer that does not keep the process alive. */
  readonly clock?: Clock;
}

/** A running measurement. */
export interface EventLoopLag extends AsyncDisposable {
  /** The last sample, milliseconds; 0 before the first. */
  readonly lastMs: number;
  /** The largest sample so far, milliseconds. */
  readonly maxMs: number;
  /** Samples so far. */
  readonly count: number;
  /** Stops sampling. Idempotent. */
  close(): Promise<void>;
}

const backgroundClock: Clock = Object.freeze<Clock>({
  now: () => performance.now(),
  setTimer(afterMs, fire) {
    const timer = setTimeout(fire, afterMs);
    timer.unref();
    return () => clearTimeout(timer);
  },
});

/**
 * Samples event loop lag as the lateness of a timer. Unlike the histogram of `node:perf_hooks`,
 * this gives the same results on Deno, Bun and Node.
 *
 * One sampler serves all nodes of a process.
 *
 * @throws {RangeError} When `intervalMs` is outside its range.
 *
 * @example Usage
 * ```ts
 * import { eventLoopLag } from "@ck/cluster/metrics";
 * import { assertEquals } from "@std/assert";
 *
 * let now = 0;
 * let fire = () => {};
 * const clock = {
 *   now: () => now,
 *   setTimer: (_afterMs: number, callback: () => void) => {
 *     fire = callback;
 *     return () => {};
 *   },
 * };
 * const lag = eventLoopLag({ intervalMs: 100, clock });
 * now = 350;
 * fire();
 * assertEquals(lag.lastMs, 250);
 * await lag.close();
 * ```
 */
export function eventLoopLag(options: EventLoopLagOptions = {}): EventLoopLag {
  assertOptions("sample the event loop", options, ["intervalMs", "onSample", "clock"]);
  const { intervalMs = 100, onSample, clock = backgroundClock } = options;
  assertRange("sample the event loop", "intervalMs", intervalMs, { min: 10, max: 60_000 });
  let [lastMs, maxMs, count] = [0, 0, 0];
  let closed = false;
  let cancel: () => void;
  const arm = () => {
    const due = clock.now() + intervalMs;
    cancel = clock.setTimer(intervalMs, () => {
      if (closed) return;
      // A timer may fire a fraction of a millisecond early.
      lastMs = Math.max(0, clock.now() - due);
      maxMs = Math.max(maxMs, lastMs);
      count++;
      arm();
      notify("onSample", () => onSample?.(lastMs));
    });
  };
  arm();
  const close = () => {
    closed = true;
    cancel();
    return Promise.resolve();
  };
  return Object.freeze<EventLoopLag>({
    get lastMs() {
      return lastMs;
    },
    get maxMs() {
      return maxMs;
    },
    get count() {
      return count;
    },
    close,
    [Symbol.asyncDispose]: close,
  });
}
