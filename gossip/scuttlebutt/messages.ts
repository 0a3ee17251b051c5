import type { Entry } from "./state/model.ts";

/** One line of a digest: what its sender holds of one node. */
export interface DigestEntry {
  /** The node id. */
  readonly id: string;
  /** The node's generation. */
  readonly generation: number;
  /** The heartbeat counter; monotonic within a generation. */
  readonly heartbeat: number;
  /** The highest version of its entries that is held. */
  readonly version: number;
  /** The node left gracefully. */
  readonly left: boolean;
  /** The sender considers the node down, so it has no fresh information about it. */
  readonly down: boolean;
  /** The sender knows nothing of the node and wants all. `heartbeat` and `version` are then 0. */
  readonly want: boolean;
}

/** Entries of one node, in ascending order of version: all its sender has after version `from`, or the first of them. */
export interface Block {
  /** The node id. */
  readonly id: string;
  /** The node's generation. */
  readonly generation: number;
  /** Where it listens. */
  readonly addr: string;
  /** The heartbeat counter; monotonic within a generation. */
  readonly heartbeat: number;
  /** The node left gracefully. */
  readonly left: boolean;
  /** The sender believes that the node is down. */
  readonly down: boolean;
  /** The remaining entries are too large for packets; the receiver should open a stream. */
  readonly more: boolean;
  /** Where the entries begin: all of them are above this version. */
  readonly from: number;
  /** The entries. */
  readonly entries: readonly Entry[];
}

/** The sender of a message. */
export interface Source {
  /** The node id. */
  readonly id: string;
  /** The node's generation. */
  readonly generation: number;
  /** Where it listens. */
  readonly addr: string;
}

/** The header of every message except a rejection. */
export interface Prefix {
  /** The sender. */
  readonly source: Source;
  /** Number of nodes in the sender's full digest. */
  readonly known: number;
  /** Chosen by the initiator and echoed by the responder, for tracing. */
  readonly exchange: number;
}

/**
 * Why a peer wants no more: 1 another cluster, 2 another version (`a`…`b` are understood), 3 conflict, 4 overloaded (retry in `a` ms),
 * 5 closed.
 */
export interface Reject {
  /** The message type. */
  readonly type: "reject";
  /** The reason. */
  readonly code: number;
  /** A parameter of the code, or 0. */
  readonly a: number;
  /** A parameter of the code, or 0. */
  readonly b: number;
}

/** The messages of one exchange by packets, in order. A later one is only sent when it is of use. */
export type Packet =
  | Prefix & { readonly type: "syn"; readonly digest: readonly DigestEntry[] }
  | Prefix & {
    readonly type: "synAck";
    readonly digest: readonly DigestEntry[];
    readonly delta: readonly Block[];
  }
  | Prefix & {
    readonly type: "ack";
    readonly wants: readonly DigestEntry[];
    readonly delta: readonly Block[];
  }
  | Prefix & { readonly type: "fin"; readonly delta: readonly Block[] }
  | Reject;

/** The messages of an exchange by stream. A request or reply is a sequence of them; `last` ends it. */
export type StreamMessage =
  | Prefix & {
    readonly type: "join" | "sync";
    readonly label: string;
    readonly last: boolean;
    readonly digest: readonly DigestEntry[];
    readonly delta: readonly Block[];
  }
  | Prefix & {
    readonly type: "joinReply" | "leave";
    readonly label: string;
    readonly last: boolean;
    readonly delta: readonly Block[];
  }
  | Prefix & { readonly type: "leaveAck" }
  | Reject;

/** Codes of {@link Reject}. */
export const REJECT_CLUSTER = 1;
/** The wire version is not understood. */
export const REJECT_VERSION = 2;
/** The sender claims the receiver's id. */
export const REJECT_CONFLICT = 3;
/** Too many joins at once. */
export const REJECT_OVERLOADED = 4;
/** The node is going away. */
export const REJECT_CLOSED = 5;
