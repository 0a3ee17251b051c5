/**
 * Scuttlebutt: per-node keys replicated to all nodes, φ accrual failure detection, and watcher
 * events.
 *
 * @module
 */
export { scuttlebutt } from "./scuttlebutt.ts";
export type { ScuttlebuttStrategy } from "./scuttlebutt.ts";
export { ScuttlebuttCore } from "./core.ts";
export type { ScuttlebuttOptions, ScuttlebuttSettings } from "./options.ts";
export type { ExchangeResult, ScuttlebuttStats } from "./stats.ts";
export type { DurationStats } from "../../kit/pure/durations.ts";
export type {
  Entry,
  LocalWrite,
  NodeMetadata,
  NodeState,
  ScuttlebuttEvent,
} from "./state/model.ts";
export type {
  Block,
  DigestEntry,
  Packet,
  Prefix,
  Reject,
  Source,
  StreamMessage,
} from "./messages.ts";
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
} from "../strategy.ts";
export type { Prng } from "../../kit/pure/prng.ts";
export type { Peer, PeerState, Tags } from "../../shard/peer.ts";
export * from "./wire/mod.ts";
