/**
 * A node's status and statistics.
 *
 * @module
 */
import type { Role } from "../core/contract.ts";
import type { LeaderHint } from "../errors.ts";
import type { ClusterConfig, Index, NodeId, SnapshotMeta, Term } from "../core/entry.ts";
import type { PreVoteRefusal } from "../core/core_counts.ts";
import type { LogStoreStats } from "../log_store.ts";
import type { RaftDriverStats } from "../driver/driver.ts";
import type { DurationStats } from "../../kit/pure/durations.ts";
import type { MemberProgress } from "../core/status.ts";
import type { RaftTransportStats } from "../transport/raft_transport.ts";

/** A node's status at a point in time. Frozen. */
export interface RaftNodeStatus {
  /** The local node ID. */
  readonly id: NodeId;
  /** The current role. `halted` means that the node stopped after a fatal error. */
  readonly role: Role | "halted" | "closed";
  /** The latest term. */
  readonly term: Term;
  /** The leader, if known. It may be this node. */
  readonly leader: LeaderHint | undefined;
  /** The active configuration. */
  readonly config: ClusterConfig;
  /** The log index of `config`. */
  readonly configIndex: Index;
  /** Whether `config` is committed. */
  readonly configCommitted: boolean;
  /** The last index of the log. */
  readonly lastIndex: Index;
  /** The term of that entry. */
  readonly lastTerm: Term;
  /** The last locally durable index. */
  readonly durableIndex: Index;
  /** The last index known to be committed. */
  readonly commitIndex: Index;
  /** The last index applied to the state machine. */
  readonly appliedIndex: Index;
  /** The newest snapshot. */
  readonly snapshot: SnapshotMeta | undefined;
  /** Why the last snapshot failed, until one succeeds. The log grows meanwhile. */
  readonly snapshotError: string | undefined;
  /** The replication progress of the other members. Empty unless this node is the leader. */
  readonly peers: readonly MemberProgress[];
  /** The members that this node last failed to connect to, each with the cause, such as an HTTP status and its remedy. */
  readonly unreachable: Readonly<Record<NodeId, string>>;
}

/** A node's counters and gauges at a point in time. Frozen. */
export interface RaftNodeStats {
  /** Driver statistics. */
  readonly driver: RaftDriverStats;
  /** Transport statistics. */
  readonly transport: RaftTransportStats;
  /** Log store statistics. */
  readonly log: LogStoreStats;
  /** Local proposals that were committed and applied. */
  readonly proposalsCommitted: number;
  /** Proposals that failed, by reason. */
  readonly proposalsFailed: Readonly<Record<string, number>>;
  /** Proposals waiting to be appended. */
  readonly proposalsQueued: number;
  /** Bytes appended but not yet applied. */
  readonly unappliedBytes: number;
  /** Forwarded commands awaiting an outcome. */
  readonly forwarded: number;
  /** Pending reads. */
  readonly readsPending: number;
  /** Entries applied. */
  readonly entriesApplied: number;
  /** Committed entries waiting to be applied. */
  readonly entriesWaiting: number;
  /** Active client sessions. */
  readonly sessions: number;
  /** Role transitions, by new role. */
  readonly roles: Readonly<Record<string, number>>;
  /** Step-downs after an election timeout without quorum contact. */
  readonly quorumsLost: number;
  /** Rejected pre-votes, by reason. */
  readonly preVotesRefused: Readonly<Record<PreVoteRefusal, number>>;
  /** Milliseconds since the oldest entry not in a snapshot was applied, or 0 if there is none. */
  readonly oldestEntryAgeMs: number;
  /** Snapshots, by outcome. */
  readonly snapshots: Readonly<Record<"taken" | "received" | "sent" | "failed", number>>;
  /** Rejected inputs and non-fatal errors, by reason. */
  readonly refused: Readonly<Record<string, number>>;
  /** Latency statistics. */
  readonly durations: RaftNodeDurations;
}

/** A node's latency statistics. Frozen. */
export interface RaftNodeDurations {
  /** The time from appending a batch of local proposals to applying it. */
  readonly commit: DurationStats;
  /** The time for a log write to become durable. */
  readonly persist: DurationStats;
  /** The time to apply a batch. */
  readonly apply: DurationStats;
  /** The time to store a snapshot. */
  readonly snapshot: DurationStats;
  /** The time to transfer a snapshot to a member. */
  readonly snapshotSend: DurationStats;
  /** The time to restore the state machine from a snapshot. */
  readonly restore: DurationStats;
}
