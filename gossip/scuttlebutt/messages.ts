import type { Entry } from "./state/model.ts";

/** The sender's summary of one node. */
export interface DigestEntry {
  /** The node id. */
  readonly id: string;
  /** The node's generation. */
  readonly generation: number;
  /** The heartbeat counter; monotonic within a generation. */
  readonly heartbeat: number;
  /** The highest version that the sender has. */
  readonly version: number;
  /** The node left gracefully. */
  readonly left: boolean;
  /** The sender considers the node down, so it has no fresh information about it. */
  readonly down: boolean;
  /**
   * Requests the full state of a node unknown to the sender. `heartbeat` and `version` are then 0.
   */
  readonly want: boolean;
}

/** A prefix of one node's entries above version `from`, in ascending version order. */
export interface Block {
  /** The node id. */
  readonly id: string;
  /** The node's generation. */
  readonly generation: number;
  /** The node's address. */
  readonly addr: string;
  /** The heartbeat counter; monotonic within a generation. */
  readonly heartbeat: number;
  /** The node left gracefully. */
  readonly left: boolean;
  /** The sender considers the node down. */
  readonly down: boolean;
  /** The remaining entries are too large for packets; the receiver should open a stream. */
  readonly more: boolean;
  /** Exclusive lower bound of the entries' versions. */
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
  /** The node's address. */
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
 * A rejection. Codes: 1 wrong cluster, 2 unsupported version (`a`…`b` are supported), 3 conflict, 4
 * overloaded (retry in `a` ms), 5 closed.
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

/** The messages of a packet exchange, in order. Later ones are sent only when needed. */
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

/** Codes of {@link Reject}. The codes 3 and 5 are reserved, and never sent. */
export const REJECT_CLUSTER = 1;
/** The wire version is unsupported. */
export const REJECT_VERSION = 2;
/** Too many joins at once. */
export const REJECT_OVERLOADED = 4;
/** The receiver of a leave has applied it, but is leaving too, and may not pass it on. */
export const REJECT_LEAVING = 6;
/** The receiver of a leave has noted it, but got only a part of the state. It has the version in `a`. */
export const REJECT_PARTIAL = 7;
