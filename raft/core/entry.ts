/**
 * Names, numbers and entries of the replicated log.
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

/** A position in the log, counted from 1; 0 is "before the log". A safe integer. */
export type Index = number;

/** The entry type: a state machine `command`, a new leader's `noop`, or a `config`. */
export type EntryKind = "command" | "noop" | "config";

/** One position of the log. Immutable, and so are its bytes: the log, the disk and the network share them. */
export interface Entry {
  /** The log index. */
  readonly index: Index;
  /** The term in which a leader appended the entry. */
  readonly term: Term;
  /** The type of `data`. */
  readonly kind: EntryKind;
  /** A command as proposed, an encoded {@link ClusterConfig}, or nothing. */
  readonly data: Uint8Array;
}

/** The state that must be persisted in addition to the log. */
export interface HardState {
  /** The highest term seen. Never decreases. */
  readonly term: Term;
  /** Whom this node voted for in `term`. Cleared only when the term grows (§5.2). */
  readonly votedFor: NodeId | undefined;
  /** A lower bound of the commit index; a hint, checked against the log at start. */
  readonly commit: Index;
}

/** The group's membership. All lists are sorted by code unit and have no duplicates. */
export interface ClusterConfig {
  /** Members with a vote. While joint: those of the incoming half. */
  readonly voters: readonly NodeId[];
  /** Members of the outgoing half while joint; empty otherwise. Decisions then need a majority of each half. */
  readonly votersOutgoing: readonly NodeId[];
  /** Members that replicate without a vote. Never in `voters` or `votersOutgoing`. */
  readonly learners: readonly NodeId[];
  /** Voters of the outgoing half that become learners when the joint phase ends. */
  readonly learnersNext: readonly NodeId[];
  /** Whether the leader leaves the joint configuration automatically once it is committed. */
  readonly autoLeave: boolean;
  /** Where each member is reached (`host:port`), sorted by id. */
  readonly addresses: readonly (readonly [id: NodeId, address: string])[];
}

/** Snapshot metadata. The snapshot's data never passes through the core. */
export interface SnapshotMeta {
  /** The last index that the state includes. */
  readonly index: Index;
  /** The term of that entry. */
  readonly term: Term;
  /** The configuration as of `index`, which may not be the latest. */
  readonly config: ClusterConfig;
  /** The index of the entry that made `config`; 0 for a bootstrap. */
  readonly configIndex: Index;
  /** Names the snapshot in its store: lower-case letters, digits and `-`. */
  readonly id: string;
}
