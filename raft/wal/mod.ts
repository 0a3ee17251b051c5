/**
 * File-backed and in-memory log stores.
 *
 * @module
 */
export { FileLogStore } from "./file_log_store.ts";
export type { FileLogStoreOptions } from "./file_log_store.ts";
export { MemoryLogStore } from "./memory_log_store.ts";
export type { LockOwner, ProcessTable } from "../../kit/lock/process_table.ts";
export type { FileSystem, OpenFile, OpenMode } from "../../kit/files/file_system.ts";
export type {
  FoundSnapshots,
  KnownStorage,
  LogStore,
  LogStoreStats,
  OpenedLog,
  Persist,
  RecoveredLog,
} from "../log_store.ts";
export {
  type DirectoryHolder,
  DirectoryLockedError,
  ForeignStorageError,
  StoragePoisonedError,
  StorageUnusableError,
  WalCorruptError,
} from "../storage_error.ts";
export type { LogDamage } from "../storage_error.ts";
