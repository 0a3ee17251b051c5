/**
 * Delays a shutdown while etcd or PostgreSQL lacks state or data that only the members have, as after a
 * dropped table or a failover.
 *
 * @module
 */
import type { Durability } from "../../coordination/strategy.ts";
import { pauseAtMost } from "../../../kit/scheduling/clock_waits.ts";
import type { MemberRuntime } from "../member_runtime.ts";

const POLL_MS = 50;

/**
 * Waits until `deadlineMs` for the repair of a loss, but for at most a lease without a sign of one.
 * A blocked event loop extends the wait, since it makes calls to a healthy database time out.
 *
 * @returns `lost` if a loss was seen and its repair was not.
 */
export async function awaitWriteBack(
  { strategy, clock, data: { database } }: MemberRuntime,
  deadlineMs: number,
  signal: AbortSignal,
): Promise<Durability> {
  let hasLoss = false;
  let untilMs = clock.now() + strategy.leaseMs;
  let verification: number | undefined;
  while (!signal.aborted && clock.now() < Math.min(untilMs, deadlineMs)) {
    verification ??= database?.writer.requestVerification();
    const state = await strategy.checkState!(deadlineMs - clock.now(), signal);
    const found = state === "stored" ? database?.durability(verification!) ?? state : state;
    if (found === "stored") return found;
    if (found === "lost") {
      hasLoss = true;
      untilMs = clock.now() + strategy.failoverMs;
    }
    const pollMs = hasLoss ? POLL_MS : POLL_MS / 5;
    const dueMs = clock.now() + pollMs;
    await pauseAtMost(clock, pollMs, signal);
    const isBusy = clock.now() - dueMs > strategy.timing.slowTurnMs;
    if (isBusy) untilMs = Math.max(untilMs, clock.now() + strategy.leaseMs);
    else if (state === "unknown" && !hasLoss) break;
  }
  return hasLoss ? "lost" : "unknown";
}
