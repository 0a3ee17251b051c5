/**
 * The fate of a member's Raft vote when it shuts down.
 *
 * @module
 */
import type { Leave } from "../../coordination/core/commands.ts";
import { memberOf } from "../../coordination/core/state.ts";
import type { Strategy } from "../../coordination/strategy.ts";
import type { MemberRuntime } from "../member_runtime.ts";

/** The announcement of a shutdown. A drained member is being retired, unlike one configured without weight. */
export function leaveCommand(
  { state, strategy: { member, votes }, options }: MemberRuntime,
  { permanent, movesReplicas }: { readonly permanent: boolean; readonly movesReplicas: boolean },
): Leave {
  const record = memberOf(state, member);
  const isDrained = record?.weight === 0 && options.member.weight !== 0;
  const keepsVote = !permanent && !isDrained && record?.disk !== undefined && votes !== undefined;
  const returns = !movesReplicas && !isDrained;
  return { type: "leave", member, returns, ...(keepsVote && { keepsVote }) };
}

/** The state shows a majority that has closed at once, whereas `hasQuorum` waits for a timeout. */
export function canCommit({ hasQuorum, votes }: Strategy): boolean {
  return hasQuorum && votes?.hasClosedMajority !== true;
}
