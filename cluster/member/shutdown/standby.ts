/**
 * The duration of a standby, in which a member has handed off and serves its program's last calls.
 *
 * @module
 */
import { pauseAtMost } from "../../../kit/scheduling/clock_waits.ts";
import type { Internals } from "../internals.ts";
import type { MemberEngine } from "../runtime_context.ts";

const POLL_MS = 1_000;
/** After its last job, a program has this long for the rest of its signal handler. */
const CLEANUP_MS = 5_000;

/**
 * Resolves when the member must close, or `signal` aborts. Jobs that are cut off run again elsewhere,
 * so they may outlast the default of `drainTimeoutMs`.
 */
export async function awaitStandbyEnd(
  { clock, options: { drainTimeoutMs, isDrainTimeoutExplicit, logger } }: MemberEngine,
  { hasRunningJobs }: Internals,
  signal: AbortSignal,
): Promise<void> {
  const startMs = clock.now();
  const isProlonged = async () => !signal.aborted && await hasRunningJobs();
  await pauseAtMost(clock, drainTimeoutMs, signal);
  if (!isDrainTimeoutExplicit && await isProlonged()) {
    logger.warn(
      "staying open until the running jobs have ended: set 'drainTimeoutMs' to limit this",
    );
    while (await isProlonged()) await pauseAtMost(clock, POLL_MS, signal);
    await pauseAtMost(clock, CLEANUP_MS, signal);
  }
  if (signal.aborted) return;
  logger.warn(
    `closing, as the process still runs ${
      Math.round((clock.now() - startMs) / 100) / 10
    } s after the signal: call close() when your program has drained, or raise 'drainTimeoutMs'`,
  );
}
