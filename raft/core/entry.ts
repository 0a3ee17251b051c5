/**
 * The basic types of the replicated log.
 *
 * @module
 */

/**
 * A unique node ID of 1 to 255 UTF-8 bytes. A member that loses its storage must rejoin under a new
 * ID.
 */
export type NodeId = string;

/** A Raft term: a safe integer starting at 1. Zero precedes the first term. */
export type Term = number;

/** A log index: a safe integer starting at 1. Zero precedes the first entry. */
export type Index = number;

/** The entry type: a state machine `command`, a new leader's `noop`, or a `config`. */
export type EntryKind = "command" | "noop" | "config";

/**
 * A log entry. It and its bytes are immutable, because the log, storage and transport share them.
 */
export interface Entry {
  /** The log index. */
  readonly index: Index;
  /** The term in which a leader appended the entry. */
  readonly term: Term;
  /** The type of `data`. */
  readonly kind: EntryKind;
  /** The proposed command or an encoded {@link ClusterConfig}. Empty for a `noop`. */
  readonly data: Uint8Array;
}

/** The state that must be persisted in addition to the log. */
export interface HardState {
  /** The highest term seen. Never decreases. */
  readonly term: Term;
  /** The candidate that this node voted for in `term`. Only a higher term clears it (§5.2). */
  readonly votedFor: NodeId | undefined;
  /** A lower bound on the commit index, validated against the log at startup. */
  readonly commit: Index;
}

/** The group's membership. All lists are sorted by code unit and have no duplicates. */
export interface ClusterConfig {
  /** The voters, or the incoming voters of a joint configuration. */
  readonly voters: readonly NodeId[];
  /**
   * The outgoing voters of a joint configuration, otherwise empty. Joint decisions need a majority
   * of both sets.
   */
  readonly votersOutgoing: readonly NodeId[];
  /** Non-voting members. Disjoint from `voters` and `votersOutgoing`. */
  readonly learners: readonly NodeId[];
  /** Outgoing voters that become learners on leaving the joint configuration. */
  readonly learnersNext: readonly NodeId[];
  /** Whether the leader leaves the joint configuration automatically once it is committed. */
  readonly autoLeave: boolean;
  /** Each member's `host:port`, sorted by ID. */
  readonly addresses: readonly (readonly [id: NodeId, address: string])[];
}

/** Snapshot metadata. The snapshot's data never passes through the core. */
export interface SnapshotMeta {
  /** The last index included in the snapshot. */
  readonly index: Index;
  /** The term of that entry. */
  readonly term: Term;
  /** The configuration as of `index`, which may not be the latest. */
  readonly config: ClusterConfig;
  /** The log index of `config`, or 0 if it was bootstrapped from a snapshot. */
  readonly configIndex: Index;
  /** The snapshot's ID in its store: lower-case letters, digits and `-`. */
  readonly id: string;
}
