import type { ArbiterOptions } from "./scheduler.ts";
import { pause } from "./messages.ts";

const MOST_SKEW_MS = 1_000;
const ASK_EVERY_MS = 5_000;

/** Compares the wall clock with that of one member after the other, and warns of a difference that no delay explains. */
export async function watchClockSkew(
  { context, line, warn, signal }: Pick<ArbiterOptions, "context" | "line" | "warn" | "signal">,
): Promise<void> {
  const { wallMs } = context;
  for (let count = 0;; count++) {
    await pause(context, ASK_EVERY_MS, signal);
    if (signal.aborted) return;
    const others = context.state.members
      .filter(({ id, session }) => session !== undefined && id !== context.local.member);
    if (others.length === 0) continue;
    const { name, session } = others[count % others.length]!;
    const askedMs = wallMs();
    const theirMs = await line.ask<number>(session!.number, { type: "clock" });
    if (theirMs === null) continue;
    const aheadMs = Math.round(theirMs - Math.min(Math.max(theirMs, askedMs), wallMs()));
    if (Math.abs(aheadMs) <= MOST_SKEW_MS) continue;
    warn(
      "the clock of a member differs from this one by more than 1 s, so jobs run early or late: synchronise them",
      { name, aheadMs },
    );
  }
}
