import type { AnswerTimes } from "./group/round_trip_timer.ts";
import type { Role } from "./contract.ts";
import type { ClusterConfig, Index, NodeId, Term } from "./entry.ts";
import type { ProgressState } from "./group/progress.ts";
import type { RaftState } from "./state.ts";

/** The leader's view of one member's replication progress. */
export interface MemberProgress {
  /** The member's ID. */
  readonly id: NodeId;
  /** The highest index known to be durably replicated. */
  readonly match: Index;
  /** The next index to send. */
  readonly next: Index;
  /** The replication state. */
  readonly state: ProgressState;
  /** The number of in-flight appends. */
  readonly inflightMessages: number;
  /** The bytes in those appends. */
  readonly inflightBytes: number;
  /** Milliseconds since the last contact. */
  readonly silentMs: number;
  /** Append round-trip times, including the member's disk write. Sampled one at a time. */
  readonly appendTimes: AnswerTimes;
  /** Heartbeat round-trip times, sampled one at a time. */
  readonly heartbeatTimes: AnswerTimes;
  /** Whether the member was removed and is tracked only to notify it. */
  readonly isDeparting: boolean;
}

/** One node's view of its group. A copy. */
export interface RaftStatus {
  /** The local node ID. */
  readonly id: NodeId;
  /** The current role. */
  readonly role: Role;
  /** The current term. */
  readonly term: Term;
  /** The current leader, if known. */
  readonly leader: NodeId | undefined;
  /** The candidate that this node voted for in this term. */
  readonly votedFor: NodeId | undefined;
  /** The first uncompacted index. */
  readonly firstIndex: Index;
  /** The last log index. */
  readonly lastIndex: Index;
  /** The term of that entry. */
  readonly lastTerm: Term;
  /** The last durable index. */
  readonly durableIndex: Index;
  /** The last index known to be committed. */
  readonly commitIndex: Index;
  /** The last index applied to the state machine. */
  readonly appliedIndex: Index;
  /** The index of the latest snapshot; 0 for none. */
  readonly snapshotIndex: Index;
  /** The active configuration. */
  readonly config: ClusterConfig;
  /** The log index of `config`. */
  readonly configIndex: Index;
  /** Whether `config` is known to be committed. */
  readonly isConfigCommitted: boolean;
  /** On the leader, the progress of every other member, in ID order. */
  readonly progress: readonly MemberProgress[];
  /** Bytes of commands that this leader has appended but not yet applied. */
  readonly uncommittedBytes: number;
  /** The number of pending reads. */
  readonly pendingReads: number;
  /** The target of the leadership transfer in progress. */
  readonly transferTo: NodeId | undefined;
  /** Whether the node has stopped permanently. */
  readonly isHalted: boolean;
}

/** Returns a copy of the node's status. */
export function statusOf(s: RaftState): RaftStatus {
  const { latest } = s.configs;
  return {
    id: s.id,
    role: s.role,
    term: s.term,
    leader: s.leader,
    votedFor: s.votedFor,
    firstIndex: s.log.offset + 1,
    lastIndex: s.log.last,
    lastTerm: s.log.lastTerm,
    durableIndex: s.log.durable,
    commitIndex: s.commit,
    appliedIndex: s.applied,
    snapshotIndex: s.snapshot?.index ?? 0,
    config: latest.config,
    configIndex: latest.index,
    isConfigCommitted: latest.index <= s.commit,
    progress: s.role !== "leader" ? [] : s.tracker.peers.map((p) => ({
      id: p.id,
      match: p.match,
      next: p.next,
      state: p.state,
      inflightMessages: p.inflights.count,
      inflightBytes: p.inflights.bytes,
      silentMs: s.now - p.contactAt,
      appendTimes: p.appendTimer.times,
      heartbeatTimes: p.heartbeatTimer.times,
      isDeparting: p.departedAt > 0,
    })),
    uncommittedBytes: s.role === "leader" ? s.uncommittedBytes : 0,
    pendingReads: s.reads.total,
    transferTo: s.role === "leader" ? s.transfer?.to : undefined,
    isHalted: s.halted,
  };
}
