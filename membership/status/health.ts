/**
 * A node's health snapshot.
 *
 * @module
 */
import { viewHash } from "../../metrics/view_hash.ts";
import type { Peer, PeerState } from "../../shard/peer.ts";
import type { ResolvedNodeOptions } from "../options.ts";

/** The result of the last peer search. */
export interface DiscoveryHealth {
  /** The discovery's `source`, or `start` for addresses passed to `start()`. */
  readonly source: string;
  /** Milliseconds since the search ended. */
  readonly ageMs: number;
  /** The addresses found, as `ip:port`. */
  readonly addresses: readonly string[];
  /** One line for each failure. */
  readonly failures: readonly string[];
}

/** A non-fatal error. */
export interface LastError {
  /** A one-line description. */
  readonly message: string;
  /** Milliseconds since the error. */
  readonly ageMs: number;
}

/** A JSON-serializable snapshot of a node. */
export interface NodeHealth {
  /** The node's name. */
  readonly name: string;
  /** The advertised address. */
  readonly addr: string;
  /** The cluster that it belongs to. */
  readonly clusterName: string;
  /** The gossip protocol. */
  readonly gossip: string;
  /**
   * The current generation, which a name conflict may have raised above the configured one. A
   * restart must use a higher one.
   */
  readonly generation: number;
  /** The lifecycle phase. */
  readonly phase: "created" | "started" | "left" | "stopping" | "stopped";
  /** The node's declared state. */
  readonly state: PeerState;
  /** Whether the node was admitted. */
  readonly admitted: boolean;
  /** The number of members required for admission. */
  readonly minClusterSize: number;
  /**
   * Whether the node has seeds or discovery but has never seen a peer. It then runs alone and owns
   * every key. To prevent that, set `minClusterSize` and await {@link Node.ready}.
   */
  readonly isolated: boolean;
  /** All members, sorted by name, itself included. */
  readonly members: readonly Peer[];
  /** The number of members in each state. */
  readonly states: Readonly<Record<PeerState, number>>;
  /** Hash of the member list, exported as `cluster_view_hash`. Equal views have equal hashes. */
  readonly viewHash: number;
  /** The names of the peers that own keys, and whose sharder places them differently from this node's. */
  readonly sharderMismatches: readonly string[];
  /** Whether the node knows that its peers take another process for it. They give its keys to that one. */
  readonly hasLostName: boolean;
  /** Lifeguard's health score: 0 is healthy. */
  readonly healthScore: number;
  /** The last peer search; `undefined` before the first, or without seeds and discovery. */
  readonly discovery: DiscoveryHealth | undefined;
  /** The last error; `undefined` when there was none. */
  readonly lastError: LastError | undefined;
}

/** The fields of {@link NodeHealth} that change at run time. */
export type LiveHealth = Pick<
  NodeHealth,
  | "addr"
  | "generation"
  | "phase"
  | "state"
  | "admitted"
  | "isolated"
  | "members"
  | "sharderMismatches"
  | "hasLostName"
  | "healthScore"
  | "discovery"
  | "lastError"
>;

/** Completes a snapshot. */
export function healthOf(options: ResolvedNodeOptions, { addr, ...live }: LiveHealth): NodeHealth {
  const states = { viewer: 0, participant: 0, terminating: 0 };
  for (const peer of live.members) states[peer.state] += 1;
  return Object.freeze({
    name: options.name,
    addr,
    clusterName: options.clusterName,
    gossip: options.gossip.name,
    minClusterSize: options.minClusterSize,
    states: Object.freeze(states),
    viewHash: viewHash(live.members),
    ...live,
  });
}
