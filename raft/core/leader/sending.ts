/**
 * Sends entries, commit indexes, snapshots and heartbeats (§5.3, §7).
 *
 * @module
 */
import { assert } from "../../../kit/pure/assert.ts";
import type { Entry } from "../entry.ts";
import { isVoter } from "../group/config.ts";
import type { Progress } from "../group/progress.ts";
import type { RaftState } from "../state.ts";

const none: readonly Entry[] = Object.freeze([]);
/** Every heartbeat response repeats a probe, so full batches would pile up on a slow link. */
const MAX_PROBE_BYTES = 16 * 1024;

/**
 * Sends a follower its next entries.
 *
 * @param allowEmpty Whether to send an empty append, to carry the commit index or detect loss.
 * @returns Whether something was sent.
 */
export function sendAppend(s: RaftState, p: Progress, allowEmpty: boolean): boolean {
  assert(s.role === "leader", "only a leader replicates");
  assert(
    p.match < p.next && p.next <= s.log.last + 1,
    "a follower's next index is after its match and within the log",
  );
  if (p.isPaused) return false;
  const prevIndex = p.next - 1;
  const prevTerm = s.log.term(prevIndex);
  if (prevTerm === undefined) return sendSnapshot(s, p);
  const { settings } = s;
  const full = p.state === "replicate" && p.inflights.full;
  const maxBytes = Math.min(
    settings.maxAppendBytes,
    p.state === "probe" ? MAX_PROBE_BYTES : Infinity,
  );
  const entries = full || p.next > s.log.last
    ? none
    : s.log.slice(p.next, maxBytes, settings.maxAppendEntries);
  if (entries.length === 0 && !allowEmpty) return false;
  s.outbox.send({
    type: "append",
    from: s.id,
    to: p.id,
    term: s.term,
    prevIndex,
    prevTerm,
    commit: s.commit,
    entries,
  });
  p.sentCommit = s.commit;
  p.sent(entries.length, entries.length === 0 ? 0 : s.log.sliceBytes);
  if (entries.length > 0 && p.state === "replicate") p.appendTimer.sent(p.next - 1, s.now);
  return true;
}

/** Requests a snapshot transfer to a recently active follower that needs compacted entries. */
function sendSnapshot(s: RaftState, p: Progress): boolean {
  const { snapshot } = s;
  if (snapshot === undefined || s.restoring !== undefined) return false;
  if (!p.isActive || s.now - p.contactAt >= s.settings.electionTimeoutMs) return false;
  p.becomeSnapshot(snapshot.index);
  s.outbox.push({ type: "sendSnapshot", to: p.id, term: s.term, atLeast: snapshot.index });
  return true;
}

/** Replicates to all followers, up to their in-flight limits. */
export function broadcastAppend(s: RaftState): void {
  for (const p of s.tracker.peers) sendEntries(s, p);
}

function sendEntries(s: RaftState, p: Progress): void {
  while (sendAppend(s, p, false) && p.state === "replicate");
}

/**
 * Sends the commit index with pending entries, or in an empty append once the whole log is
 * committed. Until then a later commit will cover this one; a message per commit would double the
 * traffic under load.
 */
export function sendCommit(s: RaftState, p: Progress): void {
  sendEntries(s, p);
  const isFinalCommit = s.commit === s.log.last || (p.departedAt > 0 && s.commit >= p.departedAt);
  if (isFinalCommit && p.sentCommit < s.commit) sendAppend(s, p, true);
}

/** Calls {@link sendCommit} for every follower. */
export function broadcastCommit(s: RaftState): void {
  for (const p of s.tracker.peers) sendCommit(s, p);
}

/** Sends heartbeats with the read round and a commit index capped at each follower's `match`. */
export function broadcastHeartbeat(s: RaftState): void {
  s.heartbeatAt = s.now + s.settings.heartbeatMs;
  for (const p of s.tracker.peers) {
    if (skipsHeartbeat(s, p)) {
      p.contactAt = s.now; // a skipped learner stays active: it may be promoted soon
      continue;
    }
    const commit = Math.min(p.match, s.commit);
    s.outbox.send({
      type: "heartbeat",
      from: s.id,
      to: p.id,
      term: s.term,
      commit,
      round: s.reads.round,
    });
    if (p.sentCommit < commit) p.sentCommit = commit;
    p.heartbeatTimer.sent(s.reads.round, s.now);
  }
}

function skipsHeartbeat(s: RaftState, p: Progress): boolean {
  return s.now < p.skipHeartbeatsUntil && p.state === "replicate" && p.match === s.log.last &&
    p.sentCommit === s.commit && p.departedAt === 0 && !isVoter(s.configs.latest.config, p.id);
}
