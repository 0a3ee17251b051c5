/**
 * Membership: the cluster's nodes, their states, and key ownership.
 *
 * @module
 */
export type { CallOptions } from "../kit/calls.ts";
export { cryptoRandom } from "../kit/random.ts";
export { systemClock } from "../kit/clock.ts";
export type { Clock } from "../kit/clock.ts";
export type { DriverStats } from "./driver/driver.ts";
export { JoinError, LeaveError, StateTransitionError } from "./errors.ts";
export { StoppedError } from "../kit/stopped_error.ts";
export type { JoinFailure } from "./errors.ts";
export { TypedEventTarget } from "../kit/typed_event_target.ts";
export type {
  DeleteKeyEvent,
  GenerationRaise,
  NameConflict,
  NodeAdmission,
  NodeEventMap,
  NodeLifeEvent,
  NodeReplacement,
  TagsEvent,
  UpsertKeyEvent,
} from "./view/events.ts";
export type { DiscoveryHealth, LastError, NodeHealth } from "./status/health.ts";
export { logtape } from "../kit/logger.ts";
export type { LogFields, Logger } from "../kit/logger.ts";
export { Node } from "./node.ts";
export type { NodeKeys } from "./node_keys.ts";
export { participantObserver } from "./view/observers.ts";
export type { Observer } from "./view/observers.ts";
export type { NodeLimits, NodeOptions, NodeTransport } from "./options.ts";
export type { NodePageOptions } from "./status/routes.ts";
export type { NodeStats } from "./status/stats.ts";
export type {
  Entry,
  LocalWrite,
  NodeMetadata,
  NodeState,
  ScuttlebuttEvent,
} from "../gossip/scuttlebutt/mod.ts";
export type { AddressFailure } from "../gossip/strategy.ts";
export type { StreamCounts } from "./driver/streams.ts";
export type { Peer, PeerState, Tags } from "../shard/peer.ts";
export type { TagsInit } from "../gossip/tags.ts";
export type { ShardByTags } from "./view/tag_sharding.ts";
export type { SecretOptions } from "../transport/secure/secret_options.ts";
