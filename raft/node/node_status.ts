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
  /** The own name. */
  readonly id: NodeId;
  /** What the node is. `halted`: it takes part no more. */
  readonly role: Role | "halted" | "closed";
  /** The latest term. */
  readonly term: Term;
  /** Who leads, when the node knows: the node itself, too. */
  readonly leader: LeaderHint | undefined;
  /** The configuration in force. */
  readonly config: ClusterConfig;
  /** Where it stands in the log. */
  readonly configIndex: Index;
  /** Whether it is committed. */
  readonly configCommitted: boolean;
  /** The last index of the log. */
  readonly lastIndex: Index;
  /** The term of that entry. */
  readonly lastTerm: Term;
  /** The last one that is on the own disk. */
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
  /** Commands that are handed on to the leader, now. */
  readonly forwarded: number;
  /** Reads under way, now. */
  readonly readsPending: number;
  /** Entries applied. */
  readonly entriesApplied: number;
  /** Entries committed that wait for the state machine, now. */
  readonly entriesWaiting: number;
  /** Clients with sessions, now. */
  readonly sessions: number;
  /** Changes of the role, by role. */
  readonly roles: Readonly<Record<string, number>>;
  /** Times that the node led, heard no majority for an election timeout, and stepped down. */
  readonly quorumsLost: number;
  /** Pre-votes that it did not give, by reason. */
  readonly preVotesRefused: Readonly<Record<PreVoteRefusal, number>>;
  /** Milliseconds since the oldest entry was applied that the newest snapshot lacks, now; 0 when it lacks none. */
  readonly oldestEntryAgeMs: number;
  /** Snapshots, by what became of them. */
  readonly snapshots: Readonly<Record<"taken" | "received" | "sent" | "failed", number>>;
  /** What was refused, by reason. */
  readonly refused: Readonly<Record<string, number>>;
  /** How long things take. */
  readonly durations: RaftNodeDurations;
}

/** How long things take in a node. Frozen. */
export interface RaftNodeDurations {
  /** A batch of own proposals, from when it is appended until it is applied here. */
  readonly commit: DurationStats;
  /** A write of the log, until it is durable. */
  readonly persist: DurationStats;
  /** The state machine, for a batch. */
  readonly apply: DurationStats;
  /** A snapshot, until it is stored. */
  readonly snapshot: DurationStats;
  /** A snapshot, from the first byte that is sent to a member until that has all of it. */
  readonly snapshotSend: DurationStats;
  /** The state machine, until it is replaced by a snapshot. */
  readonly restore: DurationStats;
}
