/**
 * Cluster membership, partition placement and leader election.
 *
 * @module
 */
export { Cluster } from "./cluster.ts";
export type { ClusterOptions } from "./options.ts";
export type { MemberOptions } from "./member/resolved_options.ts";
export type { CloseOptions, DrainContext } from "./member/shutdown/request_drain.ts";
export type { JoinOptions } from "./join.ts";
export type { Coordination } from "./coordination/coordination.ts";
export { gossip, raft, type RaftCoordinationOptions } from "./coordination/embedded.ts";
export { etcd, type EtcdOptions } from "./coordination/etcd/etcd.ts";
export type { PostgresClient, PostgresPool } from "./coordination/postgres/pool.ts";
export {
  postgres,
  type PostgresOptions,
  type PostgresUrlOptions,
} from "./coordination/postgres/postgres.ts";
export {
  memory,
  type MemoryCoordination,
  type MemoryOptions,
} from "./coordination/memory/memory.ts";
export type { HookEvent, Hooks } from "./hooks.ts";
export type { DataEntry, DataLimits, DataProvider } from "./member/handoff/provider.ts";
export type { ApiOptions, ReadAccessOptions } from "./http/limits.ts";
export type { BackupOptions, BackupProgress } from "./member/backup/types.ts";
export type { Setting } from "./setting.ts";
export type {
  EntriesOptions,
  GetOrSetOptions,
  PrefixOptions,
  ReadOptions,
  Store,
  StoreEntry,
  StoreOptions,
  WriteOptions,
} from "./store/types.ts";
export { UNCHANGED, type UpdateInstruction, withTtl } from "./store/update_results.ts";
export type { Held } from "./coordination/leaderships.ts";
export type { ClusterHealth } from "./member/monitoring/health.ts";
export type {
  ClusterEventMap,
  ClusterListeners,
  PartitionMove,
  Rebalance,
} from "./member/monitoring/event_map.ts";
export type {
  ChangeCause,
  EventContext,
  MemberPartitions,
  MembershipChange,
} from "./member/monitoring/event_map.ts";
export type { ClusterView, Member, Partition } from "./coordination/view.ts";
export type { PartitionId } from "./coordination/placement/mod.ts";
export { ClusterError, type ClusterFailure } from "./coordination/errors.ts";
