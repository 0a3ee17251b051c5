/**
 * The destination of errors that have no caller, such as those of timers and background tasks.
 *
 * @module
 */
import type { Clock } from "./clock.ts";
import { latestFailedAssertion } from "./pure/assert.ts";

/** The two kinds of errors. Both functions are bound, so `promise.catch(fail)` works, and neither throws. */
export interface Faults {
  /** Takes an error that has interrupted a step, whose state cannot be trusted any more. The member stops. */
  readonly fail: (error: unknown) => void;
  /**
   * Takes an error that has changed no data and no lease. It is logged and shown in health.
   *
   * @param what The activity that failed: one of a few constants.
   */
  readonly tolerate: (what: string, error: unknown) => void;
}

/** Runs a step. `onError` gets what it throws, and any assertion that fails in it, even a caught one. */
export function runStep(step: () => void, onError: (error: unknown) => void): void {
  const before = latestFailedAssertion();
  try {
    step();
  } catch (error) {
    onError(error);
  }
  const assertion = unclaimedAssertionSince(before);
  if (assertion !== undefined) onError(assertion);
}

/** The latest failed assertion, if it is not `before` and its component is still unknown. */
export function unclaimedAssertionSince(before: Error | undefined): Error | undefined {
  const latest = latestFailedAssertion();
  return latest === before || latest!.isClaimed ? undefined : latest;
}

/** A clock whose timers are steps; see {@link runStep}. */
export function guardedClock(clock: Clock, onError: (error: unknown) => void): Clock {
  return Object.freeze({
    now: () => clock.now(),
    setTimer: (afterMs: number, fire: () => void) =>
      clock.setTimer(afterMs, () => runStep(fire, onError)),
  });
}

/** A scheduler whose actions are steps; see {@link runStep}. */
export function guardedDefer(
  defer: (act: () => void) => void,
  onError: (error: unknown) => void,
): (act: () => void) => void {
  return (act) => defer(() => runStep(act, onError));
}
