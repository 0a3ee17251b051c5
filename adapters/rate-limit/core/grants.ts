/**
 * The division of a limiter's tolerance among the members. All grants are in one entry, which members
 * change by compare-and-swap, so their sum never exceeds the tolerance.
 *
 * A member lowers its grant only to what it still uses. The grant of a session that has ended stays
 * reserved until every window in which it may have been used has ended too.
 *
 * @module
 */
import { assert } from "../../../kit/pure/assert.ts";

/** The share of one session. */
export interface Grant {
  readonly session: number;
  readonly share: number;
  /** When a member first saw that the session had ended, in wall time. */
  readonly endedMs?: number;
}

/** One member's view. */
export interface GrantView {
  /** How many requests beyond the limit all members together may pass. */
  readonly excess: number;
  /** An upper bound on a window. */
  readonly retentionMs: number;
  readonly wallMs: number;
  /** The open sessions at `version`, including `session`. A session's number is the version that opened it. */
  readonly sessions: readonly number[];
  readonly version: number;
  readonly session: number;
}

/** The grants that are still in force. The entry is an ordinary one, so it may hold anything. */
export function currentGrants(stored: unknown, view: GrantView): Grant[] {
  const { sessions, version, wallMs, retentionMs } = view;
  return (Array.isArray(stored) ? stored : []).filter(isGrant).flatMap((grant) => {
    if (grant.session > version || sessions.includes(grant.session)) return [grant];
    if (grant.endedMs === undefined) return [{ ...grant, endedMs: wallMs }];
    return wallMs - grant.endedMs < retentionMs ? [grant] : [];
  });
}

/** An equal part of what no other sessions than the open ones hold. */
export function fairShare(grants: readonly Grant[], { excess, sessions }: GrantView): number {
  const reserved = sumOf(grants.filter(({ session }) => !sessions.includes(session)));
  return Math.max(0, Math.floor((excess - reserved) / sessions.length));
}

export function shareOf(grants: readonly Grant[], session: number): number {
  return grants.find((grant) => grant.session === session)?.share ?? 0;
}

/** Sets the member's grant. One that the others leave no room for stays as it is. */
export function withShare(grants: readonly Grant[], view: GrantView, share: number): Grant[] {
  const { session, excess } = view;
  const others = grants.filter((grant) => grant.session !== session);
  const held = shareOf(grants, session);
  if (share === held || (share > held && sumOf(others) + share > excess)) return [...grants];
  const changed = share > 0 ? [...others, { session, share }] : others;
  assert(sumOf(changed) <= Math.max(excess, sumOf(grants)), "grants fit the tolerance");
  return changed;
}

function sumOf(grants: readonly Grant[]): number {
  return grants.reduce((sum, { share }) => sum + share, 0);
}

function isGrant(value: Partial<Grant> | null): value is Grant {
  return Number.isSafeInteger(value?.session) && Number.isSafeInteger(value!.share) &&
    value!.share! > 0;
}
