import type { PeerState } from "../../../shard/peer.ts";

/** One key of one node, at one version. Frozen. */
export interface Entry {
  /** At most 255 bytes of UTF-8. */
  readonly key: string;
  /** Empty when deleted. */
  readonly value: string;
  /** 1 or more, unique within the owner's generation. */
  readonly version: number;
  /** Whether the entry is protocol metadata rather than a user key. */
  readonly internal: boolean;
  /** Whether the entry is a tombstone: the key was deleted at this version. */
  readonly deleted: boolean;
}

/** Returns an entry's value, unless it is a tombstone or belongs to the protocol. */
export function liveValue(entry: Entry | undefined): string | undefined {
  return entry === undefined || entry.deleted || entry.internal ? undefined : entry.value;
}

/** The local view of a node, without its entries. Frozen. */
export interface NodeMetadata {
  /** The unique name. */
  readonly id: string;
  /** The node's generation. */
  readonly generation: number;
  /** The node's address. */
  readonly addr: string;
  /** The highest version stored; 0 if there are no entries yet. */
  readonly version: number;
  /** Number of rounds that the node is known to have started. */
  readonly heartbeat: number;
  /** Whether the node left gracefully. */
  readonly left: boolean;
  /** Whether the local failure detector considers the node down. Other nodes may disagree. */
  readonly down: boolean;
  /** The instant (monotonic milliseconds) of the record's removal, unless the process stalls; set while `left` or `down`. */
  readonly expiry: number | undefined;
  /** The node's declared state. */
  readonly state: PeerState;
}

/** A node with its entries, in ascending order of version. Frozen. */
export interface NodeState extends NodeMetadata {
  /** All entries, internal ones and tombstones included. */
  readonly entries: readonly Entry[];
}

/** An event for watchers. Only `conflict` concerns the local node. */
export type ScuttlebuttEvent =
  /**
   * - `join`: a new generation of a peer was discovered, with its address;
   * - `leave`: it left gracefully; at most once per generation;
   * - `down`, `up`: it became unreachable, or reachable again; alternating, `down` first;
   * - `expired`: its record was removed, with all its keys.
   */
  | {
    readonly type: "join" | "leave" | "up" | "down" | "expired";
    readonly id: string;
    readonly generation: number;
  }
  /** A key was added or changed. */
  | {
    readonly type: "upsertKey";
    readonly id: string;
    readonly generation: number;
    readonly key: string;
    readonly value: string;
  }
  /** A key was deleted. */
  | {
    readonly type: "deleteKey";
    readonly id: string;
    readonly generation: number;
    readonly key: string;
  }
  /**
   * Another process used or uses this node's id. The local generation is now `generation`; store it
   * if you persist generations. `persistent` means that it was not raised again, because two live
   * processes appear to share the id.
   */
  | {
    readonly type: "conflict";
    readonly id: string;
    readonly generation: number;
    readonly persistent: boolean;
  };

/** The result of a local write. */
export interface LocalWrite {
  /** The local version after the write. */
  readonly version: number;
  /** `false`: the key had that value already, or was absent already. No version was used. */
  readonly changed: boolean;
  /** Whether the value exceeds `warnValueBytes`, which merits a warning. */
  readonly large: boolean;
}

/** Keys with this prefix belong to the protocol. */
export const INTERNAL_PREFIX = "_internal:";
/** The owner left. */
export const LEFT_KEY = "_internal:left";
/** The compaction marker: all retained entries have versions above its value. */
export const COMPACT_KEY = "_internal:compact";
/** The owner's declared state; viewer when absent. */
export const STATE_KEY = "_internal:state";
/** The owner's tags, encoded. */
export const TAGS_KEY = "_internal:tags";
/** The fingerprint of the owner's sharder, in decimal. */
export const SHARDER_KEY = "_internal:sharder";
