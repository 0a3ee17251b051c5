/**
 * Timeouts of any length.
 *
 * @module
 */

/** The longest delay that `setTimeout` honours, 25 days; longer ones, `Infinity` too, fire at once on every runtime. */
export const LONGEST_MS: number = 2 ** 31 - 1;

/** `setTimeout` for a limit that the caller chose. */
export function timeout(limitMs: number, act: () => void): ReturnType<typeof setTimeout> {
  return setTimeout(act, Math.min(limitMs, LONGEST_MS));
}

/** A timer that is this late shows a busy event loop. */
const LATE_MS = 5;
/** The turns that one step of a handshake may take. */
const GRACE_TURNS = 16;

/**
 * {@link timeout} for a step of a handshake, which takes several turns of the event loop. Where those
 * are long, it waits for {@link GRACE_TURNS} more. @returns Cancels it.
 */
export function handshakeTimeout(limitMs: number, act: () => void): () => void {
  const dueMs = performance.now() + limitMs;
  const wait = (turns: number): void => {
    if (turns === 0) act();
    else timer = setTimeout(() => wait(turns - 1), 1);
  };
  let timer = timeout(limitMs, () => wait(performance.now() - dueMs < LATE_MS ? 0 : GRACE_TURNS));
  return () => clearTimeout(timer);
}
