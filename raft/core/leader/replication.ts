/**
 * A leader's side of replication (§5.3): what it makes of answers, and of silence.
 *
 * @module
 */
import type { NodeId } from "../entry.ts";
import type { Progress } from "../group/progress.ts";
import type { AppendReplyMessage, HeartbeatReplyMessage } from "../message.ts";
import { becomeFollower } from "../role.ts";
import type { RaftState } from "../state.ts";
import { advanceCommit, leaveJointByItself } from "./committing.ts";
import { beginRound, roundAnswered } from "./read_index.ts";
import { broadcastCommit, sendAppend, sendCommit } from "./sending.ts";
import { tellSuccessor } from "./transfer.ts";

/** The own disk holds more: it counts like a follower's acknowledgement (L2, E13). */
export function ownLogDurable(s: RaftState): void {
  if (s.role !== "leader") return;
  const own = s.tracker.of(s.id);
  if (own === undefined || !own.acknowledged(s.log.durable)) return;
  if (advanceCommit(s) && s.role === "leader") broadcastCommit(s);
}

/** A follower answered an append, or took over a snapshot. */
export function receiveAppendReply(s: RaftState, m: AppendReplyMessage): void {
  const p = s.tracker.of(m.from);
  if (p === undefined || p.id === s.id) return;
  hear(s, p);
  if (m.rejected) {
    // L6: both sides skip what cannot match, a term at a time.
    const hint = m.hintTerm > 0 ? s.log.lastAtOrBelow(m.hintIndex, m.hintTerm).index : m.hintIndex;
    if (p.rejected(m.index, hint)) sendAppend(s, p, true);
    return;
  }
  if (m.index > s.log.last) {
    s.outbox.refuse("beyondLog", `${m.from} acknowledges ${m.index} of ${s.log.last}`);
    return;
  }
  const news = p.acknowledged(m.index);
  if (!news && !(p.state === "probe" && p.match === m.index)) return;
  if (p.state === "probe") p.becomeReplicate();
  else if (p.state === "snapshot") {
    // S7: whichever snapshot it was, what matters is that the log reaches it again.
    if (s.log.term(p.match) !== undefined) p.becomeReplicate();
  } else {
    p.inflights.freeThrough(m.index);
    p.paused = p.inflights.full;
    p.appendTimer.answeredThrough(m.index, s.now);
  }
  if (advanceCommit(s) && s.role === "leader") broadcastCommit(s);
  if (s.role !== "leader") return;
  sendCommit(s, p);
  tellSuccessor(s);
}

/** A follower answered a heartbeat: it lives, and may have missed something. */
export function receiveHeartbeatReply(s: RaftState, m: HeartbeatReplyMessage): void {
  const p = s.tracker.of(m.from);
  if (p === undefined || p.id === s.id) return;
  hear(s, p);
  p.restsUntil = s.now + s.settings.learnerHeartbeatMs;
  p.heartbeatTimer.answered(m.round, s.now);
  p.paused = false;
  // An empty append through a full window, or behind what was lost, is answered; a silent wait is not (L8).
  if (p.match < s.log.last || p.state === "probe") sendAppend(s, p, true);
  roundAnswered(s, p, m.round);
}

function hear(s: RaftState, p: Progress): void {
  p.contactAt = s.now;
  p.heard = true;
}

/** The heartbeat is due. */
export function leaderHeartbeat(s: RaftState): void {
  beginRound(s);
  for (const p of s.tracker.peers) {
    if (p.departedAt === 0) continue;
    // C10: it holds its removal, and was told twice that it is committed.
    const knows = p.match >= p.departedAt && s.commit >= p.departedAt;
    if (knows || s.now >= p.departBy) s.tracker.drop(p.id);
  }
  s.outbox.hintCommit();
  leaveJointByItself(s);
}

/** A leader that did not hear a quorum for T steps down (thesis §6.2). */
export function checkQuorum(s: RaftState): void {
  const contact = s.tracker.quorum("contactAt") + s.settings.electionTimeoutMs;
  if (contact > s.now) s.quorumCheckAt = Math.min(contact, s.now + s.settings.electionTimeoutMs);
  else {
    s.counts.quorumsLost++;
    becomeFollower(s, s.term, undefined);
  }
}

/** The transport could not reach a follower: what was sent on trust may be lost. */
export function unreachable(s: RaftState, id: NodeId): void {
  const p = s.role === "leader" ? s.tracker.of(id) : undefined;
  if (p?.state === "replicate" && id !== s.id) p.becomeProbe();
}

/** Sending a snapshot ended. Either way the follower is asked where it stands after its next heartbeat's reply (S7). */
export function snapshotSent(s: RaftState, id: NodeId, ok: boolean): void {
  const p = s.role === "leader" ? s.tracker.of(id) : undefined;
  if (p?.state !== "snapshot") return;
  if (!ok) p.pendingSnapshot = 0;
  p.becomeProbe();
  p.paused = true;
}
