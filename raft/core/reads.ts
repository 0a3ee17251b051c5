/**
 * Follower reads (thesis §6.4). A follower batches its reads into one ReadIndex request. A leader
 * that steps down fails its unconfirmed reads.
 *
 * @module
 */
import type { RaftEffect } from "./contract.ts";
import type { Index, NodeId } from "./entry.ts";
import type { ReadIndexReplyMessage } from "./message.ts";
import { emptyBatch } from "./pending_reads.ts";
import type { RaftState } from "./state.ts";

type FailReason = Extract<RaftEffect, { type: "readFailed" }>["reason"];

/** Fails a read with a retryable reason. */
export function failRead(s: RaftState, read: number, reason: FailReason): void {
  s.outbox.push({ type: "readFailed", read, reason });
}

/** Responds to a forwarded read. Index 0 is a retryable rejection. */
export function replyToRead(s: RaftState, to: NodeId, read: number, index: Index): void {
  s.outbox.send({ type: "readIndexReply", from: s.id, to, term: 0, read, index });
}

/** Fails unconfirmed reads when the leader steps down. */
export function failUnconfirmed(s: RaftState): void {
  const { reads } = s;
  for (const batch of [...reads.sent, reads.open]) {
    for (const read of batch.local) failRead(s, read, "lostLeadership");
    for (const { to, read } of batch.remote) replyToRead(s, to, read, 0);
  }
  reads.sent = [];
  reads.open = emptyBatch();
  reads.count = 0;
}

/** Forwards a read, or queues it if a request is in flight. */
export function forwardRead(s: RaftState, read: number): void {
  s.reads.waiting.push(read);
  forward(s);
}

/** Handles the leader's ReadIndex response. */
export function receiveReadReply(s: RaftState, m: ReadIndexReplyMessage): void {
  const { forwarded } = s.reads;
  if (forwarded?.number !== m.read || forwarded.to !== m.from) return;
  s.reads.forwarded = undefined;
  for (const read of forwarded.reads) {
    if (m.index > 0) s.outbox.push({ type: "readReady", read, index: m.index });
    else failRead(s, read, "overloaded");
  }
  forward(s);
}

/** Retries or times out the forwarded request. */
export function expireReads(s: RaftState): void {
  const { forwarded } = s.reads;
  if (forwarded === undefined) return;
  if (s.now >= forwarded.failAt) failForwarded(s, "noLeader");
  else if (s.now >= forwarded.retryAt) {
    forwarded.retryAt = s.now + s.settings.heartbeatMs;
    sendForwarded(s);
  }
}

/** Fails forwarded and queued reads when the leader changes or is lost. */
export function failForwarded(s: RaftState, reason: FailReason): void {
  const { reads } = s;
  const failed = [...reads.forwarded?.reads ?? [], ...reads.waiting];
  reads.forwarded = undefined;
  reads.waiting = [];
  for (const read of failed) failRead(s, read, reason);
}

function forward(s: RaftState): void {
  const { reads } = s;
  if (reads.forwarded !== undefined || reads.waiting.length === 0 || s.leader === undefined) return;
  reads.number = reads.number >= Number.MAX_SAFE_INTEGER ? 1 : reads.number + 1;
  reads.forwarded = {
    number: reads.number,
    to: s.leader,
    reads: reads.waiting,
    retryAt: s.now + s.settings.heartbeatMs,
    failAt: s.now + s.settings.electionTimeoutMs,
  };
  reads.waiting = [];
  sendForwarded(s);
}

function sendForwarded(s: RaftState): void {
  const { to, number } = s.reads.forwarded!;
  s.outbox.send({ type: "readIndex", from: s.id, to, term: 0, read: number });
}
