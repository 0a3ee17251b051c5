/**
 * SWIM membership, compatible with ckit on the wire: the protocol core, and memberlist's and ckit's codecs.
 *
 * @module
 */
export { swim } from "./swim.ts";
export type {
  Address,
  GossipContext,
  GossipCore,
  GossipCounter,
  GossipEffect,
  GossipInput,
  GossipStats,
  GossipStrategy,
  MessageReader,
  Refusal,
} from "../strategy.ts";
export type { Prng } from "../../kit/pure/prng.ts";
export type { Peer, PeerState, Tags } from "../../shard/peer.ts";
export type { SwimOptions, SwimPreset } from "./options.ts";
export type {
  Ack,
  Alive,
  Dead,
  DeclaredTags,
  IndirectPing,
  LocalState,
  Nack,
  NodeState,
  PacketMessage,
  Ping,
  PushNodeState,
  PushPull,
  RemoteError,
  StateMessage,
  StreamMessage,
  Suspect,
  User,
} from "./messages.ts";
export * from "./wire/mod.ts";
