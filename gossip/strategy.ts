/**
 * The contract between a gossip protocol and the driver that gives it a clock, a network and a name.
 *
 * A {@link GossipStrategy} is chosen when a `Node` is built. It creates a {@link GossipCore}: a pure state machine that takes an
 * {@link GossipInput} and the current time and returns {@link GossipEffect}s. Effects are performed in array order. The driver keeps
 * one timer, set to {@link GossipCore.deadline}, and re-reads it after every step.
 *
 * A core never throws on a peer's input: it returns a `refused` effect and leaves its state unchanged.
 *
 * @module
 */
import type { Peer, PeerState, Tags } from "../shard/peer.ts";
import type { Prng } from "../kit/pure/prng.ts";

/** An IP address with a port, as text: `10.0.0.1:8080`, `[2001:db8::1]:8080`. Host names never reach a core. */
export type Address = string;

/**
 * An input to a core. Operations and exchanges are identified by a number that their initiator
 * chose.
 */
export type GossipInput =
  /** {@link GossipCore.deadline} has passed. An early timeout is a no-op. */
  | { readonly type: "timeout" }
  /**
   * A best-effort packet arrived. The core may retain `bytes`, so the driver must not modify them.
   */
  | { readonly type: "packet"; readonly bytes: Uint8Array }
  /** The complete request of an inbound exchange (numbered by the driver) was read. */
  | { readonly type: "request"; readonly exchange: number; readonly bytes: Uint8Array }
  /** The reply to an inbound exchange was written, or the write failed. */
  | { readonly type: "replied"; readonly exchange: number; readonly ok: boolean }
  /** The complete reply to an outbound exchange (numbered by the core) was read. */
  | { readonly type: "response"; readonly exchange: number; readonly bytes: Uint8Array }
  /** An outbound exchange failed before its reply was complete. */
  | { readonly type: "exchangeFailed"; readonly exchange: number; readonly reason: string }
  /** Join through these addresses. Ends with `done` if any responded, otherwise with `failed`. */
  | { readonly type: "join"; readonly operation: number; readonly addresses: readonly Address[] }
  /**
   * Change the local state. Ends with `done` once the update is sent, or `failed` if the transition
   * is illegal.
   */
  | {
    readonly type: "changeState";
    readonly operation: number;
    readonly state: PeerState;
    /** Identifies the local sharder in 32 bits, for a core that has {@link GossipCore.fingerprintOf}. */
    readonly fingerprint?: number;
  }
  /**
   * Leave gracefully. Ends with `done` once peers are notified, or `failed` if none was reached in
   * time.
   */
  | { readonly type: "leave"; readonly operation: number };

/**
 * The reason that a peer's message was rejected or a driver action failed. Counted, and logged at
 * most once per reason per minute.
 */
export interface Refusal {
  /** A short stable word, used as a metric label: `label`, `crc`, `decode`, `limit`, `version`, `conflict`, … */
  readonly reason: string;
  /** A one-line description. */
  readonly detail: string;
}

/** An action for the driver to perform. Effects are performed in order. */
export type GossipEffect =
  /**
   * Send one best-effort packet. It supersedes a queued packet with the same address and
   * `replaces`.
   */
  | {
    readonly type: "send";
    readonly to: Address;
    readonly bytes: Uint8Array;
    readonly replaces?: string;
  }
  /**
   * Open an exchange: dial, write `bytes`, read the reply and close, all within `timeoutMs`. The
   * driver then inputs `response` or `exchangeFailed`.
   */
  | {
    readonly type: "exchange";
    readonly exchange: number;
    readonly to: Address;
    readonly bytes: Uint8Array;
    readonly timeoutMs: number;
  }
  /** Reply to an inbound exchange and close it. The driver then inputs `replied`. */
  | { readonly type: "reply"; readonly exchange: number; readonly bytes: Uint8Array }
  /** Close an inbound exchange without replying. No input follows. */
  | { readonly type: "hangUp"; readonly exchange: number }
  /** The whole current view, sorted by name (bytewise), self included. Emitted only when it differs from the last one. */
  | { readonly type: "peers"; readonly peers: readonly Peer[] }
  /** Two live nodes claim one name. */
  | {
    readonly type: "conflict";
    readonly name: string;
    readonly known: Address;
    readonly claimed: Address;
  }
  /**
   * An operation succeeded. For a join, `count` is the number of addresses that responded, and
   * `names` lists the nodes if the protocol reports them.
   */
  | {
    readonly type: "done";
    readonly operation: number;
    readonly count: number;
    readonly names?: readonly string[];
  }
  /** An operation failed. `error` is a message for the caller, and `cause` classifies it. */
  | {
    readonly type: "failed";
    readonly operation: number;
    readonly cause: "unreachable" | "illegalState" | "timeout";
    readonly error: string;
    /** For a join, the failure of each address, if the protocol reports it. */
    readonly failures?: readonly AddressFailure[];
    /** For a leave, the number of peers tried, if the protocol reports it. */
    readonly attempted?: number;
  }
  /** An input was rejected; no state changed. */
  | { readonly type: "refused"; readonly refusal: Refusal }
  /**
   * A condition that will cause failures if it continues. Logged at most once per `subject` per
   * minute.
   */
  | { readonly type: "warning"; readonly subject: string; readonly detail: string }
  /** A protocol-specific event. */
  | { readonly type: "event"; readonly event: StrategyEvent }
  /** A counter increment. */
  | { readonly type: "counted"; readonly counter: GossipCounter; readonly by: number };

/** Why one address could not be joined. Frozen. */
export interface AddressFailure {
  /** The address, `ip:port`. */
  readonly address: Address;
  /**
   * - `unreachable`: no complete response arrived in time;
   * - `cluster`: it belongs to another cluster;
   * - `name`: it has the local node's name;
   * - `overloaded`: it rejected two attempts because of load.
   */
  readonly cause: "unreachable" | "cluster" | "name" | "overloaded";
  /** A one-line description. */
  readonly reason: string;
}

/**
 * A protocol-specific event, discriminated by `type`. Frozen. A `Node` dispatches it to the
 * listeners of that type as `detail`.
 */
export interface StrategyEvent {
  /**
   * The event name. `join`, `leave`, `up`, `down` and `expired` have the same meaning as in the
   * built-in protocols and carry the peer's `id` and `generation`. `peers`, `conflict`, `refused`,
   * `admitted` and `replaced` are reserved for `Node` and are rejected.
   */
  readonly type: string;
}

/** Counters incremented by `counted` effects. The driver exports them as metrics. */
export type GossipCounter =
  /** ckit's `cluster_node_gossip_received_events_total{event}`. */
  | "eventNodeJoin"
  | "eventNodeLeave"
  | "eventNodeUpdate"
  | "eventNodeConflict"
  /** A state message of a peer was received. */
  | "eventStateMessage"
  /** The full remote state was merged; the full local state was sent. */
  | "eventRemoteState"
  | "eventLocalState"
  /** A message that this version does not know. */
  | "eventUnknownMessage"
  /** A state message was queued for broadcast: ckit's `cluster_node_gossip_broadcasts_total{event}`. */
  | "broadcast"
  /**
   * Probes started, probes failed, nacks received, refutations sent, suspicions started, and late
   * timers.
   */
  | "probe"
  | "probeFailed"
  | "nack"
  | "refutation"
  | "suspicion"
  | "lateTimer";

/** A core's gauges, read at scrape time. */
export interface GossipStats {
  /** The Lamport time, rounded to a double. */
  readonly lamportTime: number;
  /** Lifeguard health score: 0 is healthy. */
  readonly healthScore: number;
  /** Whether the node knows that its peers take another process for it. @default {false} */
  readonly hasLostName?: boolean;
  /** Broadcasts waiting for retransmission. */
  readonly queuedBroadcasts: number;
  /** Alive members, including the local node. */
  readonly alive: number;
  /** Members suspected. */
  readonly suspect: number;
  /** Dead members that have not been reaped. */
  readonly dead: number;
  /** Members that left gracefully and have not been reaped. */
  readonly left: number;
}

/** Assembles one request or reply from a byte stream. Use one reader per stream. */
export interface MessageReader {
  /**
   * Appends a chunk.
   *
   * @returns `true` once the message is whole; bytes after it are ignored.
   * @throws {RangeError} When the message exceeds the limits or can never become whole; discard the stream.
   */
  push(chunk: Uint8Array): boolean;
  /** All bytes of the message. Valid once {@link push} returned `true`. */
  readonly bytes: Uint8Array;
}

/**
 * One node's protocol state machine. The same inputs, times and random numbers yield the same
 * effects.
 */
export interface GossipCore {
  /** Instant, in monotonic milliseconds, at which to step with `timeout`. `Infinity` when there is none. Re-read after every step. */
  readonly deadline: number;
  /** The current view: the `peers` of the last `peers` effect. */
  readonly peers: readonly Peer[];
  /** The local node's state. */
  readonly state: PeerState;
  /** The local generation, if the protocol may raise it above that of the {@link GossipContext}. */
  readonly generation?: number;
  /** Gauges for metrics. */
  readonly stats: GossipStats;
  /** Processes one input. `now` must be monotonic. */
  step(input: GossipInput, now: number): readonly GossipEffect[];
  /**
   * Replaces the local tags, which the caller has validated. A step is then due at once, and shows
   * them in the view. Absent if the protocol carries no tags.
   *
   * @throws {RangeError} When the protocol's settings leave no space for them. Nothing changed.
   */
  setTags?(tags: Tags): void;
  /**
   * The sharder's fingerprint that a peer declared with its state, or `undefined` if none is known.
   * Absent if the protocol carries no fingerprints.
   */
  fingerprintOf?(name: string): number | undefined;
  /**
   * Creates a reader for inbound requests (`request`) or for replies to outbound exchanges
   * (`response`).
   */
  reader(kind: "request" | "response"): MessageReader;
}

/** The parameters for creating a core. */
export interface GossipContext {
  /** The node's unique name. */
  readonly name: string;
  /** The advertised address. */
  readonly address: Address;
  /** The cluster's name; empty means none. Foreign traffic is refused before anything else. */
  readonly clusterName: string;
  /**
   * Distinguishes restarts of this name: the start time in milliseconds, or a persisted counter. A
   * higher generation evicts a lower one immediately. A core that sees its name with an equal or
   * higher generation raises its generation above it.
   */
  readonly generation: number;
  /** The initial tags, for a core that has {@link GossipCore.setTags}. @default {{}} */
  readonly tags?: Tags;
  /** Randomness. */
  readonly random: Prng;
  /** The creation time, in monotonic milliseconds. */
  readonly now: number;
}

/** A configured gossip protocol, which creates cores. */
export interface GossipStrategy {
  /** For metrics and messages: `swim`, `scuttlebutt`. */
  readonly name: string;
  /** For metrics: the version of the protocol on the wire, where it has one. */
  readonly protocolVersion?: number;
  /**
   * Timeout in milliseconds for a peer's request or an exchange, unless the node's limits override
   * it.
   */
  readonly exchangeTimeoutMs?: number;
  /** Whether the protocol has keys of its own, so that a node needs no `secret`. @default {false} */
  readonly authenticatesPeers?: boolean;
  /** Generates a unique name for an unnamed node. If absent, nodes require a name. */
  newName?(random: Prng): string;
  /**
   * Creates one node's core. The first step returns the initial effects, which list the node itself
   * as a peer.
   *
   * @throws {RangeError} When a name or setting is outside its range; the message names it.
   */
  create(context: GossipContext): GossipCore;
}
