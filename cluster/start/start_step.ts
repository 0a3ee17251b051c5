import { type Clock, systemClock } from "../../kit/clock.ts";
import type { Logger } from "../../kit/logger.ts";

const SLOW_STEP_MS = 10_000;

/** Options of {@link startStep}. */
export interface StartStepOptions {
  /** Whether the step's remaining time is reported elsewhere. */
  readonly isReported?: () => boolean;
  readonly clock?: Clock;
}

/**
 * Runs one step of a member's start, and logs it once if it takes over 10 s, and then its end.
 *
 * @param step Completes "the start has been …".
 */
export async function startStep<T>(
  logger: Logger,
  step: string,
  run: () => T | Promise<T>,
  { isReported = () => false, clock = systemClock() }: StartStepOptions = {},
): Promise<T> {
  let isLogged = false;
  const cancel = clock.setTimer(SLOW_STEP_MS, () => {
    if (isReported()) return;
    isLogged = true;
    logger.warn(`the start has been ${step} for over ${SLOW_STEP_MS / 1_000} s, and continues`);
  });
  try {
    const result = await run();
    if (isLogged) logger.warn(`the start has finished ${step}`);
    return result;
  } finally {
    cancel();
  }
}
