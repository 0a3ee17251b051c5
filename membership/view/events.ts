/**
 * The typed events of a node.
 *
 * @module
 */
import type { Address, Refusal } from "../../gossip/strategy.ts";
import type { ScuttlebuttEvent } from "../../gossip/scuttlebutt/mod.ts";
import type { Peer, Tags } from "../../shard/peer.ts";

/** Two live nodes claim one name. */
export interface NameConflict {
  /** The name. */
  readonly name: string;
  /** The address in this node's view. */
  readonly known: Address;
  /** The conflicting address. */
  readonly claimed: Address;
}

/** The node was admitted, because the cluster reached its minimum size or the wait timed out. */
export interface NodeAdmission {
  /** The number of members in the view, including this node. */
  readonly size: number;
  /** Whether `waitTimeoutMs` ended the wait, and not the size. */
  readonly timedOut: boolean;
}

/** Another node with the local name was started in this process. */
export interface NodeReplacement {
  /** The new node's address. */
  readonly advertiseAddr: string;
}

/** Another node has, or had, this node's name. */
export interface GenerationRaise {
  /**
   * The new local generation. If you persist generations, store it so that a restart uses a higher
   * one.
   */
  readonly generation: number;
  /**
   * Whether raising stopped after three raises in a minute, which suggests that two live processes
   * share the name.
   */
  readonly persistent: boolean;
}

/**
 * A lifecycle event of one generation of a peer: `id` and `generation` (0 if the peer reports
 * none).
 */
export type NodeLifeEvent = ScuttlebuttEvent & {
  readonly type: "join" | "leave" | "up" | "down" | "expired";
  /** The peer's last known tags. Absent if it has none. */
  readonly tags?: Tags;
};

/** A peer's tags changed, or arrived after its `join`. */
export interface TagsEvent {
  /** The event name. */
  readonly type: "tags";
  /** The peer's name. */
  readonly id: string;
  /** The peer's generation; 0 if it reports none. */
  readonly generation: number;
  /** All its tags. */
  readonly tags: Tags;
  /** Its tags before the change. */
  readonly previous: Tags;
}

/** A peer's key was added or changed: `id`, `generation`, `key`, `value`. */
export type UpsertKeyEvent = ScuttlebuttEvent & { readonly type: "upsertKey" };

/** A peer's key was deleted: `id`, `generation`, `key`. */
export type DeleteKeyEvent = ScuttlebuttEvent & { readonly type: "deleteKey" };

/**
 * Maps each event type to its `detail`. Listener errors and rejections are logged.
 *
 * `join`, `leave`, `up`, `down` and `expired` concern peers only and fire after the change is
 * applied. For each generation, `join` is first and `expired` last, so a restart is `expired`
 * followed by `join` with another `generation`. `down` and `up` alternate, and `leave` fires once.
 * With `gossip: scuttlebutt()`, `upsertKey` and `deleteKey` fire in write order with each key's
 * latest value.
 */
export interface NodeEventMap {
  /** The whole current view, sorted by name. The sharder is already up to date. */
  readonly peers: readonly Peer[];
  /** Two live nodes claim one name. */
  readonly conflict: NameConflict;
  /** A message or exchange was rejected and had no effect. */
  readonly refused: Refusal;
  /** The first admission. At most once. */
  readonly admitted: NodeAdmission;
  /** Another node with the local name was started in this process, as a hot reload does: stop this one. */
  readonly replaced: NodeReplacement;
  /** A peer joined. */
  readonly join: NodeLifeEvent;
  /** A peer left gracefully. */
  readonly leave: NodeLifeEvent;
  /** A peer that was down is reachable again. */
  readonly up: NodeLifeEvent;
  /** The local failure detector marked a peer down. */
  readonly down: NodeLifeEvent;
  /** A peer's tags changed. The sharder is already up to date. */
  readonly tags: TagsEvent;
  /** Another node's key has a new value. */
  readonly upsertKey: UpsertKeyEvent;
  /** A peer's key was deleted. */
  readonly deleteKey: DeleteKeyEvent;
  /** A peer that left, was down or was superseded by a new generation was removed with its keys. */
  readonly expired: NodeLifeEvent;
  /** Another node has this node's name, and the local generation was raised above that node's. */
  readonly generation: GenerationRaise;
}
