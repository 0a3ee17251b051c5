/**
 * Waiting on a clock. No function leaves a timer behind.
 *
 * @module
 */
import type { Clock } from "../clock.ts";

/** Waits for `ms`. @throws The reason of `signal`. */
export function pause(clock: Clock, ms: number, signal?: AbortSignal): Promise<void> {
  if (signal === undefined) return new Promise((resolve) => void clock.setTimer(ms, resolve));
  return pauseAtMost(clock, ms, signal).then(() => signal.throwIfAborted());
}

/** Waits for `ms`, or until `signal` aborts. Never rejects. */
export function pauseAtMost(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const end = () => {
      cancel();
      signal.removeEventListener("abort", end);
      resolve();
    };
    const cancel = clock.setTimer(ms, end);
    signal.addEventListener("abort", end);
  });
}

/** Settles as `promise` does, or with `undefined` if that takes longer than `ms`. */
export function within<T>(clock: Clock, ms: number, promise: Promise<T>): Promise<T | undefined> {
  const late = Promise.withResolvers<undefined>();
  const cancel = clock.setTimer(ms, () => late.resolve(undefined));
  return Promise.race([promise, late.promise]).finally(cancel);
}

/** How long a user's transport or store may take to close. */
const CLOSE_TIMEOUT_MS = 30_000;

/** Closes a part that a user may have written. @throws {Error} When that takes too long; it names the part. */
export async function closeInTime(
  clock: Clock,
  name: string,
  part: { close(): Promise<void> },
): Promise<void> {
  const closed = Promise.resolve(part.close()).then(() => true);
  if (await within(clock, CLOSE_TIMEOUT_MS, closed)) return;
  throw new Error(`close() of '${name}' has not ended within ${CLOSE_TIMEOUT_MS / 1_000} s`);
}

/** Resolves once a signal has aborted. */
export function untilAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) =>
    signal.aborted ? resolve() : signal.addEventListener("abort", () => resolve(), { once: true })
  );
}

/** The pauses of one component, whose timers must not outlive it. */
export class Pauses {
  readonly #pending = new Set<() => void>();
  #hasEnded = false;

  /** Waits for `ms`, or until {@link Pauses.end}. The caller must then check whether it has closed. */
  pause(clock: Clock, ms: number): Promise<void> {
    return new Promise((resolve) => {
      if (this.#hasEnded) return resolve();
      const end = () => {
        cancel();
        this.#pending.delete(end);
        resolve();
      };
      const cancel = clock.setTimer(ms, end);
      this.#pending.add(end);
    });
  }

  /** Ends present and future pauses at once. */
  end(): void {
    this.#hasEnded = true;
    for (const end of this.#pending) end();
  }
}
