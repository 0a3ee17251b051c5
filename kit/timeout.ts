/**
 * Timeouts of any length.
 *
 * @module
 */

/** The longest delay that `setTimeout` honours, 25 days; longer ones, `Infinity` too, fire at once on every runtime. */
const LONGEST_MS = 2 ** 31 - 1;

/** `setTimeout` for a limit that the caller chose. */
export function timeout(limitMs: number, act: () => void): ReturnType<typeof setTimeout> {
  return setTimeout(act, Math.min(limitMs, LONGEST_MS));
}

/** Lets the process exit while a timer is pending. Early versions of Deno 2 return a number, which cannot. */
export function unref(timer: ReturnType<typeof setTimeout> | undefined): void {
  (timer as { unref?: () => void } | undefined)?.unref?.();
}
