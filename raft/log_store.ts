/**
 * The storage contract for a node's log, term, vote and snapshots.
 *
 * ```txt
 * start     log.open(() => snapshots.open()) ──► locked ──► metas ──► Recovered ──► the core
 * running   persist effect ──► log.persist(effect) ──► resolves ──► `persisted` input
 * snapshot  snapshots.create(meta), write…, commit() ──► `snapshotTaken` ──► persist effect with the mark
 *           ──► snapshots.retain(count, mark), compact effect ──► log.compact(through)
 * ```
 *
 * Snapshot safety depends on that order: the file is durable before the log refers to it, and
 * compaction comes last. A crash between any two steps leaves the old state or the new one.
 *
 * @module
 */
import type { RaftEffect, Recovered } from "./core/contract.ts";
import type { Index, NodeId, SnapshotMeta, Term } from "./core/entry.ts";

/** The effect that a log store performs. */
export type Persist = Extract<RaftEffect, { readonly type: "persist" }>;

/** The contents of a recovered log. */
export interface RecoveredLog extends Recovered {
  /** Bytes of an unfinished last write that were cut off. They were never acknowledged. */
  readonly tornBytes: number;
}

/** A member of a group. */
export interface LogOwner {
  /** Name of the group. */
  readonly cluster: string;
  /** The member. */
  readonly nodeId: NodeId;
}

/** The result of opening a log store. */
export interface OpenedLog extends RecoveredLog {
  /**
   * A random ID of at most 64 bytes, assigned at creation. A wiped store has lost its votes and
   * gets a new ID.
   */
  readonly storageId: string;
  /** The value last passed to {@link LogStore.remember}. */
  readonly knownStorages: readonly KnownStorage[];
}

/** The recorded storage identity of a member. */
export interface KnownStorage {
  /** The member. */
  readonly id: NodeId;
  /** The {@link OpenedLog.storageId} that it has. */
  readonly storageId: string;
  /** Index of the configuration in which it was seen. */
  readonly since: Index;
  /** The member's address, if it differs from the configuration. */
  readonly address?: string;
}

/** Verified snapshots, or a function that lists them once the store is locked. */
export type FoundSnapshots =
  | readonly SnapshotMeta[]
  | (() => Promise<readonly SnapshotMeta[]>);

/** Counts since {@link LogStore.open}, and sizes now. */
export interface LogStoreStats {
  /** Calls of `persist` that were answered. */
  readonly batches: number;
  /** Entries written. */
  readonly entries: number;
  /** Bytes written to the log, with framing. */
  readonly bytesWritten: number;
  /** The number of syncs for batches. `entries / syncs` measures group commit. */
  readonly syncs: number;
  /** Syncs performed synchronously on the event loop. */
  readonly inlineSyncs: number;
  /** The duration of the last sync, in milliseconds. */
  readonly lastSyncMs: number;
  /** Calls of `persist` that wait. */
  readonly pendingBatches: number;
  /** Bytes that wait. */
  readonly pendingBytes: number;
  /** Files of the log. */
  readonly segments: number;
  /** First index held; `lastIndex + 1` when there is none. */
  readonly firstIndex: Index;
  /** Last index held, durable or not. */
  readonly lastIndex: Index;
}

/**
 * Durable storage for entries and hard state.
 *
 * Any I/O error is fatal: pending and later writes reject with {@link StoragePoisonedError}. Writes
 * are never retried, because Linux reports a failed `fsync` once and a second one "succeeds"
 * without the data.
 */
export interface LogStore {
  /** The member that this store is bound to, if any. Other nodes cannot open it. */
  readonly owner?: LogOwner;
  /**
   * Recovers what was acknowledged. Once only.
   *
   * @param snapshots What the snapshot store verified, in any order; a function is called once the store is this process's alone. The
   * recovered snapshot is the newest of them that the log knows: marked in it, or taken at an entry that it holds.
   * @throws {WalCorruptError} Something acknowledged is lost or damaged: refuse to start.
   */
  open(snapshots?: FoundSnapshots): Promise<OpenedLog>;
  /**
   * Writes one effect atomically. Call it in effect order without awaiting, so pending writes share
   * a sync. Calls resolve in order, once the write and all earlier ones are durable. Empty writes
   * and those with `sync: false` wait only for earlier ones.
   *
   * @throws {StoragePoisonedError} It may or may not be on disk; nothing will ever be written again.
   */
  persist(effect: Persist): Promise<void>;
  /**
   * Frees storage that contains only entries through `through`. A snapshot at or after that index
   * must be marked. Deletion may be deferred.
   */
  compact(through: Index): Promise<void>;
  /**
   * Durably replaces the recorded storage identities of other members. Calls must not overlap.
   *
   * @throws {Error} When it cannot be kept. The log is as before.
   */
  remember(storages: readonly KnownStorage[]): Promise<void>;
  /** Waits for pending writes, records a clean shutdown and releases the store. Idempotent. */
  close(): Promise<void>;
  /** The same as {@link LogStore.close}. */
  [Symbol.asyncDispose](): Promise<void>;
  /** Counts and sizes. */
  readonly stats: LogStoreStats;
}

/** A snapshot that is being written. Exactly one of `commit` and `abort` ends it. */
export interface SnapshotSink {
  /** The snapshot's metadata. */
  readonly meta: SnapshotMeta;
  /** Bytes written, including those of an earlier transfer attempt. Resume from here. */
  readonly offset: number;
  /** Appends bytes of the state. One at a time: wait for the last. The bytes may be reused once it resolves. */
  write(chunk: Uint8Array): Promise<void>;
  /**
   * Makes it durable and visible, atomically.
   *
   * @param expected The sender's digest. A mismatch aborts the snapshot.
   * @throws {SnapshotCorruptError} It is not what was expected. The store is as before.
   */
  commit(expected?: SnapshotDigest): Promise<void>;
  /** Discards the snapshot. A no-op after `commit`. */
  abort(): Promise<void>;
  /**
   * Keeps a partial transfer for {@link SnapshotStore.receive} to resume. Discards a local
   * snapshot.
   */
  suspend(): Promise<void>;
}

/** The size and checksum of a snapshot's data. */
export interface SnapshotDigest {
  /** Bytes of state. */
  readonly sizeBytes: number;
  /** SHA-256 of the state, 32 bytes. */
  readonly sha256: Uint8Array;
}

/** A snapshot that is being read. */
export interface SnapshotSource extends AsyncIterable<Uint8Array> {
  /** The snapshot's metadata. */
  readonly meta: SnapshotMeta;
  /** The digest of the complete data. */
  readonly digest: SnapshotDigest;
  /**
   * Releases the source, as does ending the iteration. Until then it stays readable even if the
   * store deletes the snapshot.
   */
  close(): Promise<void>;
}

/** From whom a snapshot is being received. */
export interface SnapshotOrigin {
  /** The sender. */
  readonly leader: NodeId;
  /** The sender's term. */
  readonly term: Term;
}

/** Keeps whole states of the state machine. */
export interface SnapshotStore {
  /** Drops what was unfinished, but may keep what a leader has sent in part; verifies the rest. Newest first. Once only. */
  open(): Promise<readonly SnapshotMeta[]>;
  /** The newest one at or after `atLeast`. @param atLeast @default {0} */
  latest(atLeast?: Index): SnapshotMeta | undefined;
  /** Starts a snapshot of the local state machine. */
  create(meta: SnapshotMeta): Promise<SnapshotSink>;
  /**
   * Starts or resumes a transfer. It resumes only if leader, term and ID all match; otherwise
   * earlier partial data is discarded.
   */
  receive(meta: SnapshotMeta, origin: SnapshotOrigin): Promise<SnapshotSink>;
  /**
   * Reads one.
   *
   * @param options.offset First byte of the state to give. @default {0}
   * @throws {SnapshotCorruptError} While reading: a chunk does not verify.
   * @throws {RangeError} There is none of that id, or the offset is beyond its end.
   */
  read(id: string, options?: { readonly offset?: number }): Promise<SnapshotSource>;
  /**
   * Drops all but the newest `count` at or before `marked`. What is newer than `marked` stays: the log may not know it yet.
   *
   * @param count At least 1; 2 or more leaves one to fall back on.
   * @param marked Index of the newest snapshot that the log durably names.
   */
  retain(count: number, marked: Index): Promise<void>;
  /** Drops one; nothing if there is none. */
  remove(id: string): Promise<void>;
  /**
   * Closes the store and discards unfinished sinks. A partial transfer may be kept for resumption.
   */
  close(): Promise<void>;
  /** The same as {@link SnapshotStore.close}. */
  [Symbol.asyncDispose](): Promise<void>;
}
