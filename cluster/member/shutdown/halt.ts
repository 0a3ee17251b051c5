/**
 * The end of a member that cannot trust its state. It hands nothing off, so to its peers it has crashed.
 *
 * @module
 */
import { announceFailure } from "../../coordination/exits.ts";
import {
  FAILED_MESSAGE,
  failedError,
  SimulatedCrash,
  SupersededError,
} from "../../coordination/faults.ts";
import { runStep } from "../../../kit/faults.ts";
import { pause, within } from "../../../kit/scheduling/clock_waits.ts";
import type { MemberRuntime } from "../member_runtime.ts";
import type { RequestDrain } from "./request_drain.ts";

/** A reset drops unsent bytes, so the last messages get this long. Without them the peers wait for the lease. */
const LINGER_MS = 100;
const POLL_MS = 20;

/**
 * Stops a member whose `failure` is set, and releases all but its HTTP routes. Each stage runs even
 * if an earlier one throws, since any part may be the broken one. Never rejects.
 *
 * @param closeParts Rejects the pending calls, and aborts the leaderships.
 */
export async function haltMember(
  runtime: MemberRuntime,
  error: unknown,
  closeParts: () => void,
): Promise<void> {
  const { application, calls, clock, fail, logger, persistence, rpc, strategy, watchers } = runtime;
  const attempt = (...steps: (() => void)[]) => steps.forEach((step) => runStep(step, fail));
  attempt(() => rpc.halt(), () => strategy.abandon(), () => application?.publish());
  if (error instanceof SupersededError) logger.error(runtime.failure!);
  else if (!(error instanceof SimulatedCrash)) logger.error(FAILED_MESSAGE, { error });
  await Promise.resolve(); // the failed step may still be on the stack
  attempt(
    () =>
      calls.stop((action, mayHaveRun) =>
        failedError(action, runtime.failure!, mayHaveRun ? "unknown" : "not-done")
      ),
    closeParts,
    () => watchers.end(),
  );
  // Another member may take over only once the application's thread has aborted its signals.
  const hasAborted = application === undefined ||
    await within(clock, strategy.leaseMs, application.caughtUp().then(() => true));
  if (hasAborted) attempt(() => announceFailure(runtime));
  await pause(clock, LINGER_MS);
  attempt(() => rpc.close());
  await strategy.close(true).catch(fail);
  await Promise.resolve().then(() => persistence.close()).catch(fail);
}

/** All that `close()` waits for on a failed member: the application's `drain` callbacks. */
export async function drainHalted(
  { clock }: MemberRuntime,
  requests: RequestDrain,
  deadlineMs: number,
  signal: AbortSignal | undefined,
): Promise<void> {
  requests.begin({ needsServer: false });
  while (requests.isPending && !signal?.aborted && clock.now() < deadlineMs) {
    await pause(clock, POLL_MS);
  }
}
