/**
 * Partitions with leaders, on members that come, go and crash.
 *
 * @module
 */
export { Cluster } from "./cluster.ts";
export type { ClusterOptions, MemberOptions } from "./options.ts";
export type { JoinOptions } from "./join.ts";
export { type Coordination, gossip, raft, type RaftCoordinationOptions } from "./coordination.ts";
export { etcd, type EtcdOptions } from "./etcd/etcd.ts";
export { memory, type MemoryCoordination, type MemoryOptions } from "./memory.ts";
export type { HookEvent, Hooks } from "./hooks.ts";
export type { DataEntry, DataLimits, DataProvider } from "./provide/provider.ts";
export type { ApiOptions } from "./http/limits.ts";
export type { Setting } from "./setting.ts";
export type { EntriesOptions, ReadOptions, Store, WriteOptions } from "./store/store.ts";
export type { Held } from "./leaderships.ts";
export type { ClusterHealth } from "./seen/health.ts";
export type {
  ClusterEventMap,
  ClusterListeners,
  PartitionMove,
  Rebalance,
} from "./seen/event_map.ts";
export type {
  ChangeCause,
  EventContext,
  MemberPartitions,
  MembershipChange,
} from "./seen/event_map.ts";
export type { ClusterView, Member, Partition } from "./seen/view.ts";
export type { PartitionId } from "../partition/mod.ts";
export { ClusterError, type ClusterFailure } from "./errors.ts";
