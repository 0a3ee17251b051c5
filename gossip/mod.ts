/**
 * Gossip protocols as pure state machines, and the contract that they share.
 *
 * @module
 */
export type {
  Address,
  AddressFailure,
  GossipContext,
  GossipCore,
  GossipCounter,
  GossipEffect,
  GossipInput,
  GossipStats,
  GossipStrategy,
  MessageReader,
  Refusal,
  StrategyEvent,
} from "./strategy.ts";
export type { KeyOwningCore } from "./keys.ts";
export type { Entry, LocalWrite, NodeMetadata, NodeState } from "./scuttlebutt/state/model.ts";
export type { Prng } from "../kit/pure/prng.ts";
export { PhiEstimator } from "./phi.ts";
export type { PhiOptions } from "./phi.ts";
export type { Peer, PeerState, Tags } from "../shard/peer.ts";
