import type { SchedulerOptions } from "./scheduler.ts";
import { pauseAtMost } from "../../../../kit/scheduling/clock_waits.ts";

const MAX_SKEW_MS = 1_000;
const PROBE_INTERVAL_MS = 5_000;

/**
 * Compares the wall clock with each member's in turn, and warns of a difference that network delay
 * cannot explain.
 */
export async function watchClockSkew(
  { context, sessions, warn, signal }: Pick<
    SchedulerOptions,
    "context" | "sessions" | "warn" | "signal"
  >,
): Promise<void> {
  const { wallMs } = context;
  for (let count = 0;; count++) {
    await pauseAtMost(context.clock, PROBE_INTERVAL_MS, signal);
    if (signal.aborted) return;
    const others = context.state.members
      .filter(({ id, session }) => session !== undefined && id !== context.local.member);
    if (others.length === 0) continue;
    const { name, session } = others[count % others.length]!;
    const sentMs = wallMs();
    const theirMs = await sessions.send<number>(session!.number, { type: "clock" });
    if (theirMs === null) continue;
    const aheadMs = Math.round(theirMs - Math.min(Math.max(theirMs, sentMs), wallMs()));
    if (Math.abs(aheadMs) <= MAX_SKEW_MS) continue;
    warn(
      "the clock of a member differs from this one by more than 1 s, so jobs run early or late: synchronise them",
      { name, aheadMs },
    );
  }
}
