/**
 * A partition that loses all in-sync replicas continues from an older one, which may show a task as
 * active although its worker has reported it. No further report would come, so a new leader asks
 * about each claim that it inherits, and releases those that their member no longer holds.
 *
 * @module
 */
import { hasSessionEnded, memberWithSession } from "../../../coordination/core/state.ts";
import { pauseAtMost } from "../../../../kit/scheduling/clock_waits.ts";
import type { StoreContext } from "../../../store/caller/member.ts";
import { jsonMethod, type Method } from "../../../../transport/rpc/method.ts";
import type { Report } from "../core/commands.ts";
import { tokenOf } from "../core/records.ts";
import type { TaskIndex } from "../core/task_index.ts";
import { sendCommand } from "../caller/send.ts";

/** Identifies an attempt, together with the id of the request that claimed it. */
export type TaskClaim = readonly [name: string, id: number, token: number];

/** A leader asks a member which of these claims it no longer holds, and so will never report. */
export const ENDED_CLAIMS: Method<
  { readonly session: number; readonly claims: readonly TaskClaim[] },
  readonly TaskClaim[]
> = jsonMethod("queue.endedClaims", "control");

/** The active tasks of one session in one queue of a partition. */
export interface InheritedClaims {
  readonly partition: number;
  readonly index: TaskIndex;
  readonly session: number;
  /** Whether this member still leads the partition in the same epoch. */
  readonly isCurrent: () => boolean;
  readonly signal: AbortSignal;
}

/**
 * Asks the holder about inherited claims, and releases those that it no longer holds. It asks once
 * in each lease period, until the claims, their session or this leadership have ended.
 */
export async function verifyClaims(
  context: StoreContext,
  { partition, index, session, isCurrent, signal }: InheritedClaims,
): Promise<void> {
  const { clock, local, rpc } = context;
  let claims = [...index.active.get(session)!]
    .map(({ name, claim }): TaskClaim => {
      const { 1: id, 2: token } = claim!;
      return [name, id, token];
    });
  for (;;) {
    await pauseAtMost(clock, local.leaseMs, signal);
    claims = claims.filter(([name, , token]) => {
      const claim = index.tasks.get(name)?.claim;
      return claim !== undefined && tokenOf(claim) === token;
    });
    if (claims.length === 0 || !isCurrent() || hasSessionEnded(context.state, session)) return;
    const holder = memberWithSession(context.state, session);
    if (holder === undefined) continue;
    try {
      const ended = await rpc.request(holder.addr, ENDED_CLAIMS, { session, claims });
      if (ended.length === 0) continue;
      const reports = ended.map(([name, , token]): Report => [name, token, "released"]);
      await sendCommand(context, partition, { type: "report", queue: index.queue, reports });
    } catch { /* The next round asks again. */ }
  }
}
