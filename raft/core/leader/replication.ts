/**
 * The leader's handling of replication responses and timeouts (§5.3).
 *
 * @module
 */
import type { NodeId } from "../entry.ts";
import type { Progress } from "../group/progress.ts";
import type { AppendReplyMessage, HeartbeatReplyMessage } from "../message.ts";
import { becomeFollower } from "../role.ts";
import type { RaftState } from "../state.ts";
import { advanceCommit, autoLeaveJoint } from "./committing.ts";
import { beginRound, roundAcknowledged } from "./read_index.ts";
import { broadcastCommit, sendAppend, sendCommit } from "./sending.ts";
import { maybeSendTimeoutNow } from "./transfer.ts";

/** Counts a durable local write like a follower's acknowledgement (thesis §10.2.1). */
export function localLogDurable(s: RaftState): void {
  if (s.role !== "leader") return;
  const self = s.tracker.of(s.id);
  if (self === undefined || !self.acknowledged(s.log.durable)) return;
  if (advanceCommit(s) && s.role === "leader") broadcastCommit(s);
}

/** Handles the response to an append or snapshot. */
export function receiveAppendReply(s: RaftState, m: AppendReplyMessage): void {
  const p = s.tracker.of(m.from);
  if (p === undefined || p.id === s.id) return;
  recordContact(s, p);
  if (m.rejected) {
    // Both sides skip conflicting entries one term at a time.
    const hint = m.hintTerm > 0 ? s.log.lastAtOrBelow(m.hintIndex, m.hintTerm).index : m.hintIndex;
    if (p.rejected(m.index, hint)) sendAppend(s, p, true);
    return;
  }
  if (m.index > s.log.last) {
    s.outbox.refuse("beyondLog", `${m.from} acknowledges ${m.index} of ${s.log.last}`);
    return;
  }
  const advanced = p.acknowledged(m.index);
  if (!advanced && !(p.state === "probe" && p.match === m.index)) return;
  if (p.state === "probe") p.becomeReplicate();
  else if (p.state === "snapshot") {
    // Any snapshot suffices if the leader's log continues from it.
    if (s.log.term(p.match) !== undefined) p.becomeReplicate();
  } else {
    p.inflights.freeThrough(m.index);
    p.paused = p.inflights.full;
    p.appendTimer.acknowledgedThrough(m.index, s.now);
  }
  if (advanceCommit(s) && s.role === "leader") broadcastCommit(s);
  if (s.role !== "leader") return;
  sendCommit(s, p);
  maybeSendTimeoutNow(s);
}

/** Records contact and resumes replication to a lagging follower. */
export function receiveHeartbeatReply(s: RaftState, m: HeartbeatReplyMessage): void {
  const p = s.tracker.of(m.from);
  if (p === undefined || p.id === s.id) return;
  recordContact(s, p);
  p.skipHeartbeatsUntil = s.now + s.settings.learnerHeartbeatMs;
  p.heartbeatTimer.acknowledged(m.round, s.now);
  p.paused = false;
  // Even with a full window, an empty append prompts a response that reveals lost messages.
  if (p.match < s.log.last || p.state === "probe") sendAppend(s, p, true);
  roundAcknowledged(s, p, m.round);
}

function recordContact(s: RaftState, p: Progress): void {
  p.contactAt = s.now;
  p.isActive = true;
}

/** Sends the periodic heartbeat and stops tracking members that have departed. */
export function leaderHeartbeat(s: RaftState): void {
  beginRound(s);
  for (const p of s.tracker.peers) {
    if (p.departedAt === 0) continue;
    // The member has its removal entry and was sent the commit index twice.
    const isNotified = p.match >= p.departedAt && s.commit >= p.departedAt;
    if (isNotified || s.now >= p.departBy) s.tracker.drop(p.id);
  }
  s.outbox.hintCommit();
  autoLeaveJoint(s);
}

/** Steps down after an election timeout without quorum contact (thesis §6.2). */
export function checkQuorum(s: RaftState): void {
  const { electionTimeoutMs, quorumGraceMs } = s.settings;
  const contact = s.tracker.quorum("contactAt") + electionTimeoutMs + quorumGraceMs;
  if (contact > s.now) s.quorumCheckAt = Math.min(contact, s.now + s.settings.electionTimeoutMs);
  else {
    s.counts.quorumsLost++;
    becomeFollower(s, s.term, undefined);
  }
}

/** Falls back to probing, since pipelined appends may have been lost. */
export function unreachable(s: RaftState, id: NodeId): void {
  const p = s.role === "leader" ? s.tracker.of(id) : undefined;
  if (p?.state === "replicate" && id !== s.id) p.becomeProbe();
}

/** Ends a snapshot transfer, successful or not. Probing resumes on the next heartbeat response. */
export function snapshotSent(s: RaftState, id: NodeId, ok: boolean): void {
  const p = s.role === "leader" ? s.tracker.of(id) : undefined;
  if (p?.state !== "snapshot") return;
  if (!ok) p.pendingSnapshot = 0;
  p.becomeProbe();
  p.paused = true;
}
