/**
 * Linearizable reads (thesis §6.4). The leader returns its commit index once a quorum acknowledges
 * a heartbeat round started after the request, or immediately under a lease.
 *
 * @module
 */
import { assert } from "../../../kit/pure/assert.ts";
import type { NodeId } from "../entry.ts";
import type { Progress } from "../group/progress.ts";
import type { ReadIndexMessage } from "../message.ts";
import { emptyBatch, type ReadBatch } from "../pending_reads.ts";
import { failRead, forwardRead, replyToRead } from "../reads.ts";
import { hasCommittedInTerm, type RaftState } from "../state.ts";
import { broadcastHeartbeat } from "./sending.ts";

/** A read request. */
interface ReadRequest {
  readonly from: NodeId;
  readonly read: number;
  /** Whether a heartbeat round is required even under a lease. */
  readonly byRound: boolean;
}

/** Handles a local read request. */
export function requestRead(s: RaftState, read: number, byRound: boolean): void {
  if (s.leader === undefined) failRead(s, read, "noLeader");
  else if (s.reads.total >= s.settings.maxPendingReads) failRead(s, read, "overloaded");
  else if (s.role === "leader") register(s, { from: s.id, read, byRound });
  else forwardRead(s, read);
}

/** Handles a forwarded read request. */
export function receiveReadIndex(s: RaftState, m: ReadIndexMessage): void {
  const canServe = s.role === "leader" && s.tracker.of(m.from) !== undefined;
  if (canServe && s.reads.total < s.settings.maxPendingReads) {
    register(s, { from: m.from, read: m.read, byRound: false });
  } else replyToRead(s, m.from, m.read, 0);
}

/** Starts the reads that were waiting for the first commit of this term. */
export function beginEarlyReads(s: RaftState): void {
  const { open } = s.reads;
  if (open.index > 0 || sizeOf(open) === 0 || !hasCommittedInTerm(s)) return;
  open.index = s.commit;
  startBatch(s);
}

/** Starts a round on a periodic heartbeat, to confirm reads, time the lease and match responses. */
export function beginRound(s: RaftState): void {
  if (s.reads.open.index > 0) startBatch(s);
  else {
    nextRound(s);
    broadcastHeartbeat(s);
  }
}

/** Records a follower's acknowledgement of a heartbeat round. */
export function roundAcknowledged(s: RaftState, p: Progress, round: number): void {
  // A future round is forged or was meant for a previous incarnation.
  if (round > s.reads.round || round <= p.ackedRound) return;
  p.ackedRound = round;
  confirmReads(s);
}

/** Completes the reads that a quorum has confirmed. */
export function confirmReads(s: RaftState): void {
  const { reads } = s;
  const round = Math.min(s.tracker.quorum("ackedRound"), reads.round);
  reads.lease.confirmed(round);
  let count = 0;
  for (; count < reads.sent.length && reads.sent[count]!.round <= round; count++) {
    completeBatch(s, reads.sent[count]!);
  }
  if (count === 0) return;
  reads.sent.splice(0, count);
  if (reads.sent.length === 0 && reads.open.index > 0) startBatch(s);
}

function register(s: RaftState, { from, read, byRound }: ReadRequest): void {
  const { reads } = s;
  const ready = hasCommittedInTerm(s);
  // A sole voter or a lease holder needs no heartbeat round.
  if (ready && (s.tracker.isSoleVoter || (!byRound && reads.lease.holds(s.now)))) {
    if (from === s.id) s.outbox.push({ type: "readReady", read, index: s.commit });
    else replyToRead(s, from, read, s.commit);
    return;
  }
  reads.count++;
  if (from === s.id) reads.open.local.push(read);
  else reads.open.remote.push({ to: from, read });
  if (!ready) return;
  // The latest commit index is valid for every read in the batch.
  reads.open.index = s.commit;
  // An in-flight round predates this read and cannot confirm it. The next round serves the batch,
  // and waits only for a recent one, since between slow nodes that would double the time.
  const isRecent = s.now - reads.batchSentAt < s.settings.heartbeatMs / 4;
  if (reads.sent.length === 0 || !isRecent) startBatch(s);
}

function startBatch(s: RaftState): void {
  assert(s.log.term(s.commit) === s.term, "a leader commits in its term before it serves reads");
  const { reads } = s;
  nextRound(s);
  reads.open.round = reads.round;
  reads.sent.push(reads.open);
  reads.batchSentAt = s.now;
  reads.open = emptyBatch();
  broadcastHeartbeat(s);
  confirmReads(s);
}

function nextRound(s: RaftState): void {
  s.reads.round++;
  s.reads.lease.began(s.now);
}

function completeBatch(s: RaftState, batch: ReadBatch): void {
  assert(batch.index > 0 && batch.index <= s.commit, "a read index is a commit index");
  s.reads.count -= sizeOf(batch);
  for (const read of batch.local) s.outbox.push({ type: "readReady", read, index: batch.index });
  for (const { to, read } of batch.remote) replyToRead(s, to, read, batch.index);
}

function sizeOf(batch: ReadBatch): number {
  return batch.local.length + batch.remote.length;
}
