/**
 * memberlist's messages as values. Field meanings and limits: memberlist 0.5.3, protocol version 2, as ckit runs it.
 * Type numbers are append-only and live in the codec.
 *
 * @module
 */

/**
 * A direct probe. The ack goes to `sourceAddr`:`sourcePort`, which are required to respond over
 * HTTP.
 */
export interface Ping {
  /** The message type. */
  readonly type: "ping";
  /** uint32, echoed by the ack. */
  readonly seqNo: number;
  /** Intended receiver; other nodes drop the ping. Empty matches any node. */
  readonly node: string;
  /** 4 or 16 bytes; empty when unknown. */
  readonly sourceAddr: Uint8Array;
  /** Port of the sender; 0 when unknown. */
  readonly sourcePort: number;
  /** Name of the sender; empty when unknown. */
  readonly sourceNode: string;
}

/** Asks a relay to ping `node` at `target`:`port` for the sender. */
export interface IndirectPing {
  /** The message type. */
  readonly type: "indirectPing";
  /** The probe's sequence number, uint32. */
  readonly seqNo: number;
  /** IP address to ping, 4 or 16 bytes. */
  readonly target: Uint8Array;
  /** Port that the node listens on. */
  readonly port: number;
  /** The subject node. */
  readonly node: string;
  /** Whether to send a nack if the target does not respond. */
  readonly nack: boolean;
  /** IP address of the sender, 4 or 16 bytes; empty when unknown. */
  readonly sourceAddr: Uint8Array;
  /** Port of the sender; 0 when unknown. */
  readonly sourcePort: number;
  /** Name of the sender; empty when unknown. */
  readonly sourceNode: string;
}

/** Acknowledges a direct or indirect ping. */
export interface Ack {
  /** The message type. */
  readonly type: "ack";
  /** The probe's sequence number, uint32. */
  readonly seqNo: number;
  /** The checksum of the sender's view; `undefined` is msgpack nil, which ckit sends. */
  readonly payload: Uint8Array | undefined;
}

/** A relay received no ack from the target. */
export interface Nack {
  /** The message type. */
  readonly type: "nack";
  /** The probe's sequence number, uint32. */
  readonly seqNo: number;
}

/** `from` suspects `node` at `incarnation`. */
export interface Suspect {
  /** The message type. */
  readonly type: "suspect";
  /** The node's incarnation, uint32. */
  readonly incarnation: number;
  /** The subject node. */
  readonly node: string;
  /** The reporting node. */
  readonly from: string;
}

/** `from` declares `node` dead; `from === node` means that it left gracefully. */
export interface Dead {
  /** The message type. */
  readonly type: "dead";
  /** The node's incarnation, uint32. */
  readonly incarnation: number;
  /** The subject node. */
  readonly node: string;
  /** The reporting node. */
  readonly from: string;
  /** The generation that leaves. ckit skips it, and drops it when it relays the message. */
  readonly generation?: number;
}

/** `node` is alive at `addr`:`port`. */
export interface Alive {
  /** The message type. */
  readonly type: "alive";
  /** The node's incarnation, uint32. */
  readonly incarnation: number;
  /** The subject node. */
  readonly node: string;
  /** IP address, 4 bytes for IPv4, 16 for IPv6. */
  readonly addr: Uint8Array;
  /** Port that the node listens on. */
  readonly port: number;
  /** `undefined` is msgpack nil, which ckit sends; nil and empty are equal. */
  readonly meta: Uint8Array | undefined;
  /** Protocol min, max, current, delegate min, max, current: exactly six bytes from a sane peer, any length from a hostile one. */
  readonly vsn: Uint8Array;
}

/** Opaque bytes for memberlist's delegate (ckit's state messages). */
export interface User {
  /** The message type. */
  readonly type: "user";
  /** The bytes. */
  readonly payload: Uint8Array;
}

/** A message in a packet, after the compound, compression and CRC layers are removed. */
export type PacketMessage = Ping | IndirectPing | Ack | Nack | Suspect | Alive | Dead | User;

/** memberlist's node states on the wire, in a push/pull: 0 alive, 1 suspect, 2 dead, 3 left. */
export type NodeState = 0 | 1 | 2 | 3;

/** One node of a push/pull. `state` may hold an unknown number: such an entry is ignored. */
export interface PushNodeState {
  /** The node's name. */
  readonly name: string;
  /** IP address, 4 bytes for IPv4, 16 for IPv6. */
  readonly addr: Uint8Array;
  /** Port that the node listens on. */
  readonly port: number;
  /** Metadata; `undefined` is msgpack nil. */
  readonly meta: Uint8Array | undefined;
  /** The node's incarnation, uint32. */
  readonly incarnation: number;
  /** A {@link NodeState}, or an unknown number. */
  readonly state: number;
  /** Protocol versions, six bytes. */
  readonly vsn: Uint8Array;
}

/** The full state, exchanged in both directions over a stream. */
export interface PushPull {
  /** The message type. */
  readonly type: "pushPull";
  /** Whether the sender is joining. */
  readonly join: boolean;
  /** All nodes that the sender knows. */
  readonly nodes: readonly PushNodeState[];
  /** The delegate's state (ckit's local state); may be empty. */
  readonly userState: Uint8Array;
}

/** The acceptor could not read the request. */
export interface RemoteError {
  /** The message type. */
  readonly type: "error";
  /** A human-readable error message. */
  readonly error: string;
}

/** A message in a stream, after the label, encryption and compression layers are removed. */
export type StreamMessage = PushPull | Ping | Ack | User | RemoteError;

/** ckit's state message (a user payload): a node declares its state at a Lamport time. */
export interface StateMessage {
  /** The node that declares the state. */
  readonly nodeName: string;
  /** 0 viewer, 1 participant, 2 terminating; unknown values are kept as they are. */
  readonly newState: number;
  /** Lamport time, uint64. */
  readonly time: bigint;
  /** An extension, which ckit skips, and drops when it relays the message. */
  readonly tags?: DeclaredTags;
  /** Identifies the node's sharder, uint32. ckit skips and drops it. */
  readonly fingerprint?: number;
}

/** A node's tags. A relay may drop them from a declaration, so they have a time of their own. */
export interface DeclaredTags {
  /** The encoded tags; not yet validated. */
  readonly json: string;
  /** The Lamport time of the declaration that carried them. */
  readonly time: bigint;
  /** The generation that they belong to, unless the node announces none. */
  readonly generation: number | undefined;
}

/** ckit's local state (a push/pull's user state). */
export interface LocalState {
  /** The sender's Lamport clock. */
  readonly currentTime: bigint;
  /** The states of all peers that the sender knows. */
  readonly nodeStates: readonly StateMessage[];
}
