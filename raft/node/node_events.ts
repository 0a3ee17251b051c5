/**
 * Events emitted by a node.
 *
 * @module
 */
import type { ClusterConfig, Index, NodeId, SnapshotMeta, Term } from "../core/entry.ts";
import type { Role } from "../core/contract.ts";

/** The node's role, term or known leader changed. */
export interface RoleChange {
  /** The current role. */
  readonly role: Role;
  /** The current term. */
  readonly term: Term;
  /** The leader of that term, if known. */
  readonly leader: NodeId | undefined;
}

/** The active configuration changed or was committed. */
export interface ConfigChanged {
  /** The configuration. */
  readonly config: ClusterConfig;
  /** The configuration's log index. */
  readonly index: Index;
  /** Whether it can no longer be rolled back. */
  readonly committed: boolean;
}

/** A snapshot was stored. */
export interface SnapshotStored {
  /** The snapshot's metadata. */
  readonly meta: SnapshotMeta;
  /** The sender, or `undefined` for a local snapshot. */
  readonly from: NodeId | undefined;
}

/** A rejected input or non-fatal error. */
export interface RaftRefusal {
  /** A metric label. */
  readonly reason: string;
  /** A description of the problem. */
  readonly detail: string;
}

/** Maps each event type of a node to its `detail`. */
export interface RaftNodeEventMap {
  /** The node's role, term or known leader changed. */
  readonly role: RoleChange;
  /** The active configuration changed or was committed. */
  readonly config: ConfigChanged;
  /** A snapshot was stored. */
  readonly snapshot: SnapshotStored;
  /** An input was rejected or a non-fatal error occurred. */
  readonly refused: RaftRefusal;
  /**
   * The node stopped after a storage, state machine or consistency failure. Emitted at most once.
   */
  readonly halted: Error;
}
