/**
 * Consensus on a log (Raft): the pure core, its settings, and the contract with its driver.
 *
 * @module
 */
export * from "./core/entry.ts";
export * from "./core/message.ts";
export * from "./core/contract.ts";
export { RaftCore, type RaftCoreInit } from "./core/core.ts";
export {
  defaultRaftSettings,
  hardMaxEntryBytes,
  type Prng,
  type RaftOptions,
  type RaftSettings,
  raftSettings,
} from "./core/options.ts";
export {
  blankState,
  bootstrapFromSnapshot,
  type BootstrapMember,
  bootstrapState,
} from "./core/bootstrap.ts";
export {
  ConfigDecodeError,
  decodeConfig,
  emptyConfig,
  encodeConfig,
  isJoint,
  isMember,
  isVoter,
  membersOf,
} from "./core/group/config.ts";
export { changedConfig, type ConfigResult } from "./core/group/config_change.ts";
export { RecoveredStateError } from "./core/recovery.ts";
export type { AnswerTimes } from "./core/group/round_trip_timer.ts";
export type { PreVoteRefusal, RaftCoreCounts } from "./core/core_counts.ts";
export { type MemberProgress, type RaftStatus } from "./core/status.ts";
export { type ProgressState } from "./core/group/progress.ts";
export { RaftNode } from "./node/raft_node.ts";
export type { CallOptions, ChangeOptions, ProposeOptions } from "./node/call_options.ts";
export type { Founder, RaftNodeOptions } from "./node/node_options.ts";
export type { RaftNodeDurations, RaftNodeStats, RaftNodeStatus } from "./node/node_status.ts";
export type { DurationStats } from "../kit/pure/durations.ts";
export type {
  ConfigChanged,
  RaftNodeEventMap,
  RaftRefusal,
  RoleChange,
  SnapshotStored,
} from "./node/node_events.ts";
export type { CommandSession } from "./driver/command.ts";
export type { Committed } from "./driver/pending.ts";
export type { AppliedCommand, ResultCodec, StateMachine } from "./state_machine.ts";
export { AlreadyBootstrappedError, ProposalError, ReadError, TransferError } from "./errors.ts";
export type { LeaderHint, ProposalFailure, ProposalOutcome } from "./errors.ts";
export type { RaftDriverStats } from "./driver/driver.ts";
export type { RaftTransportLimits, RaftTransportStats } from "./transport/raft_transport.ts";
export { forgetLostLeaders, type ForgetLostLeadersOptions } from "./lost_leader.ts";
export { moveMembers, type MoveMembersOptions } from "./move_members.ts";
export { recoverCluster } from "./recover_cluster.ts";
export type { RecoverClusterOptions, RecoveredCluster } from "./recover_cluster.ts";
export type {
  FoundSnapshots,
  KnownStorage,
  LogOwner,
  LogStore,
  LogStoreStats,
  OpenedLog,
  Persist,
  RecoveredLog,
  SnapshotDigest,
  SnapshotOrigin,
  SnapshotSink,
  SnapshotSource,
  SnapshotStore,
} from "./log_store.ts";
export {
  type DirectoryHolder,
  DirectoryLockedError,
  ForeignStorageError,
  SnapshotCorruptError,
  StoragePoisonedError,
  StorageUnusableError,
  WalCorruptError,
} from "./storage_error.ts";
export { MemoryLogStore } from "./wal/memory_log_store.ts";
export { FileLogStore, type FileLogStoreOptions } from "./wal/file_log_store.ts";
export type { LogEnvironment } from "./wal/log_environment.ts";
export { MemorySnapshotStore } from "./snapshot/memory_snapshot_store.ts";
export {
  FileSnapshotStore,
  type FileSnapshotStoreOptions,
} from "./snapshot/file_snapshot_store.ts";
export type { Clock } from "../kit/clock.ts";
export type { TypedEventTarget } from "../kit/typed_event_target.ts";
export type { LogFields, Logger } from "../kit/logger.ts";
export type {
  Conn,
  DialOptions,
  SendOptions,
  Transport,
  TransportHandlers,
  TransportStats,
} from "../transport/transport.ts";
export type { LogDamage } from "./storage_error.ts";
export type { FileSystem, OpenFile, OpenMode } from "../kit/files/file_system.ts";
export type { LockOwner, ProcessTable } from "../kit/lock/process_table.ts";
export type { SecretOptions } from "../transport/secure/secret_options.ts";
