import { abortable } from "../kit/abortable.ts";
import type { Clock } from "../kit/clock.ts";

/** Waits, and leaves no timer behind. @throws The reason of `signal`. */
export function pause(clock: Clock, ms: number, signal: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  return abortable(promise, signal).finally(clock.setTimer(ms, resolve));
}
