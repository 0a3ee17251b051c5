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
  /** Bytes of a torn final write that recovery discarded. They were never acknowledged. */
  readonly tornBytes: number;
}

/** The member that a log belongs to. */
export interface LogOwner {
  /** The group's name. */
  readonly cluster: string;
  /** The member's node ID. */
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
  /** The member's node ID. */
  readonly id: NodeId;
  /** The member's {@link OpenedLog.storageId}. */
  readonly storageId: string;
  /** The index of the latest configuration in which the storage ID was observed. */
  readonly since: Index;
  /** The member's address, if it differs from the configuration. */
  readonly address?: string;
}

/** Verified snapshots, or a function that lists them once the store is locked. */
export type FoundSnapshots =
  | readonly SnapshotMeta[]
  | (() => Promise<readonly SnapshotMeta[]>);

/** Counters since {@link LogStore.open}, and current sizes. */
export interface LogStoreStats {
  /** Completed `persist` calls. */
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
  /** Pending `persist` calls. */
  readonly pendingBatches: number;
  /** Bytes waiting to be written. */
  readonly pendingBytes: number;
  /** The number of segment files. */
  readonly segments: number;
  /** The first stored index, or `lastIndex + 1` if the log is empty. */
  readonly firstIndex: Index;
  /** The last stored index, which may not be durable yet. */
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
   * Recovers all acknowledged writes. Call it once.
   *
   * @param snapshots The verified snapshots in any order, or a function that is called once the
   * store is locked. Recovery uses the newest one that is marked in the log or matches an entry.
   * @throws {WalCorruptError} When acknowledged data is lost or corrupt. The node must not start.
   */
  open(snapshots?: FoundSnapshots): Promise<OpenedLog>;
  /**
   * Writes one effect atomically. Call it in effect order without awaiting, so pending writes share
   * a sync. Calls resolve in order, once the write and all earlier ones are durable. Empty writes
   * and those with `sync: false` wait only for earlier ones.
   *
   * @throws {StoragePoisonedError} After an I/O error. The write may or may not be on disk.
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
   * @throws {Error} When the write fails. The log is unchanged.
   */
  remember(storages: readonly KnownStorage[]): Promise<void>;
  /** Waits for pending writes, records a clean shutdown and releases the store. Idempotent. */
  close(): Promise<void>;
  /** The same as {@link LogStore.close}. */
  [Symbol.asyncDispose](): Promise<void>;
  /** Counters and sizes. */
  readonly stats: LogStoreStats;
}

/** A snapshot that is being written. Exactly one of `commit` and `abort` ends it. */
export interface SnapshotSink {
  /** The snapshot's metadata. */
  readonly meta: SnapshotMeta;
  /** Bytes written, including those of an earlier transfer attempt. Resume from here. */
  readonly offset: number;
  /** Appends a chunk. Calls must not overlap. The buffer may be reused once the call resolves. */
  write(chunk: Uint8Array): Promise<void>;
  /**
   * Atomically makes the snapshot durable and visible.
   *
   * @param expected The sender's digest. A mismatch aborts the snapshot.
   * @throws {SnapshotCorruptError} When the digest does not match. The store is unchanged.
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
  /** The data size in bytes. */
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

/** The sender of an incoming snapshot. */
export interface SnapshotOrigin {
  /** The sender. */
  readonly leader: NodeId;
  /** The sender's term. */
  readonly term: Term;
}

/**
 * Stores snapshots of the state machine. A node gives up on `create`, `receive`, `read` or a call of
 * their result after five minutes, and tries again later.
 */
export interface SnapshotStore {
  /**
   * Verifies the stored snapshots and returns them, newest first. Discards incomplete ones, but may
   * keep a partial transfer. Call it once.
   */
  open(): Promise<readonly SnapshotMeta[]>;
  /** Returns the newest snapshot at or after `atLeast`. @param atLeast @default {0} */
  latest(atLeast?: Index): SnapshotMeta | undefined;
  /**
   * Starts a snapshot of the local state machine. Its commit replaces a stored one with the same
   * ID, which is how a node repairs a snapshot that it cannot read.
   */
  create(meta: SnapshotMeta): Promise<SnapshotSink>;
  /**
   * Starts or resumes a transfer. It resumes only if leader, term and ID all match; otherwise
   * earlier partial data is discarded.
   */
  receive(meta: SnapshotMeta, origin: SnapshotOrigin): Promise<SnapshotSink>;
  /**
   * Opens a snapshot for reading.
   *
   * @param options.offset The byte offset to start from. @default {0}
   * @throws {SnapshotCorruptError} When it fails a checksum, possibly during iteration.
   * @throws {RangeError} When the ID is unknown or the offset is past the end.
   */
  read(id: string, options?: { readonly offset?: number }): Promise<SnapshotSource>;
  /**
   * Deletes all but the newest `count` snapshots at or before `marked`. Later ones are kept, since
   * the log may not refer to them yet.
   *
   * @param count At least 1; 2 or more leaves one to fall back on.
   * @param marked Index of the newest snapshot that the log durably refers to.
   */
  retain(count: number, marked: Index): Promise<void>;
  /** Deletes a snapshot if it exists. */
  remove(id: string): Promise<void>;
  /**
   * Closes the store and discards unfinished sinks. A partial transfer may be kept for resumption.
   */
  close(): Promise<void>;
  /** The same as {@link SnapshotStore.close}. */
  [Symbol.asyncDispose](): Promise<void>;
}
