/**
 * The follower's side of log replication (§5.3).
 *
 * @module
 */
import { assert } from "../../kit/pure/assert.ts";
import { decodeConfig } from "./group/config.ts";
import type { Index, Term } from "./entry.ts";
import type { AppendMessage, HeartbeatMessage } from "./message.ts";
import { appendToLog, halt, type RaftState } from "./state.ts";

/** Appends from the first new or conflicting entry, or rejects with a conflict hint. */
export function receiveAppend(s: RaftState, m: AppendMessage): void {
  s.electionSince = s.now;
  const { log } = s;
  if (m.prevIndex <= s.commit && contradictsCommitted(s, m)) return;
  if (m.entries.length > 0 && s.backlog.bytes >= s.settings.maxBacklogBytes) {
    // A response would make the leader send them again at once. Without one, each heartbeat probes.
    const detail = `takes no new entries, as ${s.backlog.bytes} bytes wait for the state machine`;
    return s.outbox.refuse("backlog", detail);
  }
  // Committed entries match every later leader's log and are never overwritten (§5.4).
  if (m.prevIndex < s.commit) {
    acknowledge(s, m.from, s.commit);
    return;
  }
  if (log.term(m.prevIndex) !== m.prevTerm) {
    const hint = log.lastAtOrBelow(Math.min(m.prevIndex, log.last), m.prevTerm);
    s.outbox.sendDurable({
      type: "appendReply",
      from: s.id,
      to: m.from,
      term: s.term,
      rejected: true,
      index: m.prevIndex,
      hintIndex: hint.index,
      hintTerm: hint.term,
    });
    return;
  }
  const { entries } = m;
  // Truncate only on conflict: a duplicate or delayed append must not remove later entries.
  let fresh = 0;
  if (m.prevIndex < log.last) {
    while (fresh < entries.length && log.term(entries[fresh]!.index) === entries[fresh]!.term) {
      fresh++;
    }
  }
  if (fresh < entries.length) {
    const { index } = entries[fresh]!;
    if (index <= log.last) {
      assert(s.role === "follower", "only a follower overwrites entries");
      assert(index > s.commit, "a committed entry is never overwritten");
      log.truncate(index);
      s.configs.truncate(index);
      s.outbox.truncate(index);
    }
    appendToLog(s, fresh === 0 ? entries : entries.slice(fresh));
    for (let i = fresh; i < entries.length; i++) {
      const entry = entries[i]!;
      if (entry.kind === "config") {
        s.configs.push({ index: entry.index, config: decodeConfig(entry.data) });
      }
    }
  }
  // Commit only entries that this message verified. Later ones may be from an older leader.
  const verified = m.prevIndex + entries.length;
  commitThrough(s, Math.min(m.commit, verified));
  acknowledge(s, m.from, verified);
}

/**
 * Halts on a violation of Leader Completeness (§5.4), which proves that a log was lost or forged,
 * or that two groups were mixed.
 */
function contradictsCommitted(s: RaftState, m: AppendMessage): boolean {
  const differs = (index: Index, term: Term) => {
    // Terms never decrease, so the term at the commit index bounds those of compacted entries.
    const localTerm = s.log.term(index) ?? Math.min(term, s.log.term(s.commit) ?? term);
    if (localTerm === term || index > s.commit) return false;
    halt(s, `${m.from} has term ${term} at ${index}, which is committed in term ${localTerm}`);
    return true;
  };
  if (differs(m.prevIndex, m.prevTerm)) return true;
  for (let i = 0; i < m.entries.length && m.prevIndex + i < s.commit; i++) {
    if (differs(m.entries[i]!.index, m.entries[i]!.term)) return true;
  }
  return false;
}

/** Resets the election timer and advances the commit index. */
export function receiveHeartbeat(s: RaftState, m: HeartbeatMessage): void {
  s.electionSince = s.now;
  if (m.commit > s.log.last) {
    s.outbox.refuse("beyondLog", `${m.from} commits ${m.commit} of ${s.log.last}`);
    return;
  }
  // The response may grant a lease, which must be honored even after seeing a higher term.
  if (s.settings.leaseReads) s.noVoteBefore = s.now + s.settings.electionTimeoutMs;
  commitThrough(s, m.commit);
  s.outbox.hintCommit();
  s.outbox.send({
    type: "heartbeatReply",
    from: s.id,
    to: m.from,
    term: s.term,
    round: m.round,
  });
}

/** Acknowledges the log through `index` once it is durable. */
export function acknowledge(s: RaftState, to: string, index: Index): void {
  assert(index <= s.log.last, "a follower acknowledges only entries that it has");
  s.outbox.sendDurable({
    type: "appendReply",
    from: s.id,
    to,
    term: s.term,
    rejected: false,
    index,
    hintIndex: 0,
    hintTerm: 0,
  });
}

/** Advances the commit index, which never decreases. */
export function commitThrough(s: RaftState, index: Index): void {
  if (index > s.commit) s.commit = index;
}
