/**
 * A node at one instant.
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

/** A node at one instant. Frozen. */
export interface RaftNodeStatus {
  /** The local node ID. */
  readonly id: NodeId;
  /** The current role. `halted` means that the node stopped after a fatal error. */
  readonly role: Role | "halted" | "closed";
  /** The latest term. */
  readonly term: Term;
  /** The leader, if known. It may be this node. */
  readonly leader: LeaderHint | undefined;
  /** The configuration in force. */
  readonly config: ClusterConfig;
  /** The log index of `config`. */
  readonly configIndex: Index;
  /** Whether it is committed. */
  readonly configCommitted: boolean;
  /** The last index of the log. */
  readonly lastIndex: Index;
  /** The term of that entry. */
  readonly lastTerm: Term;
  /** The last locally durable index. */
  readonly durableIndex: Index;
  /** The last index known to be committed. */
  readonly commitIndex: Index;
  /** The last index that the state machine holds. */
  readonly appliedIndex: Index;
  /** The newest snapshot. */
  readonly snapshot: SnapshotMeta | undefined;
  /** The other members; only a leader knows them, elsewhere empty. */
  readonly peers: readonly MemberProgress[];
  /** The members that this node last failed to connect to, each with the cause, such as an HTTP status and its remedy. */
  readonly unreachable: Readonly<Record<NodeId, string>>;
}

/** All numbers of a node, at one instant. Frozen. */
export interface RaftNodeStats {
  /** The loop's counts. */
  readonly driver: RaftDriverStats;
  /** The streams' counts. */
  readonly transport: RaftTransportStats;
  /** The log's counts. */
  readonly log: LogStoreStats;
  /** Proposals committed and answered here. */
  readonly proposalsCommitted: number;
  /** Proposals that failed, by reason. */
  readonly proposalsFailed: Readonly<Record<string, number>>;
  /** Proposals that wait to be appended, now. */
  readonly proposalsQueued: number;
  /** Bytes appended and not applied, now. */
  readonly unappliedBytes: number;
  /** Forwarded commands awaiting an outcome. */
  readonly forwarded: number;
  /** Pending reads. */
  readonly readsPending: number;
  /** Entries applied. */
  readonly entriesApplied: number;
  /** Entries committed that wait for the state machine, now. */
  readonly entriesWaiting: number;
  /** Clients with sessions, now. */
  readonly sessions: number;
  /** Changes of the role, by role. */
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
