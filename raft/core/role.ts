/**
 * Term, role and leader transitions (§5.1, §5.2).
 *
 * @module
 */
import { assert } from "../../kit/pure/assert.ts";
import type { RaftEffect } from "./contract.ts";
import type { NodeId, Term } from "./entry.ts";
import { failForwarded, failUnconfirmed } from "./reads.ts";
import type { RaftState } from "./state.ts";

/** The reason a leadership transfer ended. */
export type TransferEndReason = Extract<RaftEffect, { type: "transferEnded" }>["reason"];

/** Restarts the election timer with a new random timeout. */
export function resetElectionTimer(s: RaftState): void {
  s.electionSince = s.now;
  s.electionAfterMs = s.settings.electionTimeoutMs * (1 + s.random());
}

/** When the election timer expires. */
export function electionAt(s: RaftState): number {
  return Math.max(s.electionSince + s.electionAfterMs, s.noCampaignBefore, s.postponedUntil);
}

/** Becomes a follower and ends the previous role's work. Only a higher term clears the vote. */
export function becomeFollower(s: RaftState, term: Term, leader: NodeId | undefined): void {
  assert(term >= s.term, "a node never follows an earlier term");
  const wasLeader = s.role === "leader";
  if (term > s.term) {
    s.term = term;
    s.votedFor = undefined;
  }
  if (wasLeader && s.transfer !== undefined && leader === undefined && !s.transfer.timeoutNowSent) {
    endTransfer(s, false, "steppedDown");
  }
  // A higher term alone does not reset a follower's timer. Otherwise an unelectable candidate with
  // a shorter timeout could starve an electable one.
  if (s.role !== "follower" || leader !== undefined) resetElectionTimer(s);
  s.role = "follower";
  s.candidacyToken = 0;
  followLeader(s, leader);
  if (wasLeader) failUnconfirmed(s);
}

/** The others need up to two timeouts for each attempt, and without this node's vote may need several. */
const ABSTAIN_TIMEOUTS = 10;

/** Ends a leadership, and leaves the next election to the others. */
export function stepDown(s: RaftState): void {
  if (s.role !== "leader") return;
  becomeFollower(s, s.term, undefined);
  s.noCampaignBefore = s.now + ABSTAIN_TIMEOUTS * s.settings.electionTimeoutMs;
}

/** Records the current term's leader. */
export function followLeader(s: RaftState, leader: NodeId | undefined): void {
  if (leader !== s.leader) failForwarded(s, "lostLeadership");
  s.leader = leader;
  if (leader !== undefined && leader !== s.id && s.transfer !== undefined) {
    endTransfer(s, true, "");
  }
}

/** Ends a leadership transfer and reports its outcome. */
export function endTransfer(s: RaftState, ok: boolean, reason: TransferEndReason): void {
  s.transfer = undefined;
  s.outbox.push({ type: "transferEnded", ok, reason });
}
