import { abortable } from "@std/async";
import type { Clock } from "../../kit/clock.ts";

/** Waits, and leaves no timer behind. @throws The reason of `signal`. */
export function pause(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  return abortable(promise, signal).finally(clock.setTimer(ms, resolve));
}

/** Settles as `promise` does, or with `undefined` if that takes longer. */
export function within<T>(clock: Clock, ms: number, promise: Promise<T>): Promise<T | undefined> {
  const late = Promise.withResolvers<undefined>();
  const cancel = clock.setTimer(ms, () => late.resolve(undefined));
  return Promise.race([promise, late.promise]).finally(cancel);
}
