/**
 * A file-backed log store, which drives the WAL core with a file system.
 *
 * @module
 */
import { notify } from "../../kit/logger.ts";
import { type DirectoryLock, lockDirectory } from "../../kit/lock/directory_lock.ts";
import type { Index, SnapshotMeta } from "../core/entry.ts";
import type {
  FoundSnapshots,
  KnownStorage,
  LogOwner,
  LogStore,
  LogStoreStats,
  OpenedLog,
  Persist,
} from "../log_store.ts";
import { StoragePoisonedError, StorageUnusableError } from "../storage_error.ts";
import { WalCore } from "./core/core.ts";
import { DiskDriver, smallWrite } from "./disk_driver.ts";
import {
  type FileLogStoreOptions,
  type ResolvedFileLogStoreOptions,
  resolveFileLogStoreOptions,
} from "./file_log_options.ts";
import { errorCode, writeAtomically } from "../../kit/files/file_system.ts";
import { InlineSync } from "../../kit/files/inline_sync.ts";
import { encodeKnownStorages, KNOWN_STORAGES_FILE } from "./known_storages.ts";
import { openLog, RESERVE_FILE } from "./open_log.ts";
import { parseSegmentName } from "./core/segment.ts";
import type { DiskJob } from "./core/step.ts";
import type { WalEffect, WalInput } from "./core/wal_contract.ts";
import { callGuarded } from "../../kit/guard.ts";

export type { FileLogStoreOptions } from "./file_log_options.ts";

interface Waiter {
  readonly token: number;
  readonly bytes: number;
  readonly resolve: () => void;
  readonly reject: (error: Error) => void;
}

/** The resources of an open store. */
interface Running {
  readonly core: WalCore;
  readonly disk: DiskDriver;
  readonly lock: DirectoryLock;
}

/**
 * Stores the log in a directory of checksummed segments, made durable with `fdatasync`.
 *
 * Concurrent batches share one sync. Only small writes to a fast disk block the event loop; see
 * {@link FileLogStoreOptions.inlineSyncBelowMs}. Any disk error is fatal.
 *
 * @example Usage
 * ```ts ignore
 * const store = new FileLogStore({ directory: "/var/lib/app/raft", cluster: "app", nodeId: "a" });
 * const { hardState, entries } = await store.open();
 * await store.persist(effect);
 * await store.close();
 * ```
 */
export class FileLogStore implements LogStore {
  readonly #options: ResolvedFileLogStoreOptions;
  readonly #waiters: Waiter[] = [];
  #waiterHead = 0;
  #pendingBytes = 0;
  #running: Running | undefined;
  /** Resolves when `open` finishes, without retaining its large result. */
  #opening: Promise<void> | undefined;
  #closing: Promise<void> | undefined;
  #ended: (() => void) | undefined;
  #failure: StoragePoisonedError | undefined;
  #isBroken = false;
  #flushing = false;
  readonly #inline: InlineSync;
  /** Whether a job may run synchronously. */
  #mayBlock = false;
  #jobs = new Set<Promise<void>>();
  #cancelIdle: (() => void) | undefined;
  #appendedSinceTimer = false;
  #counts = { batches: 0, entries: 0, bytesWritten: 0, syncs: 0, inlineSyncs: 0, lastSyncMs: 0 };
  #firstIndex: Index = 1;

  /**
   * Validates the options without performing I/O.
   *
   * @throws {RangeError} An option is out of range.
   */
  constructor(options: FileLogStoreOptions) {
    this.#options = resolveFileLogStoreOptions(options);
    this.#inline = new InlineSync(this.#options.inlineSyncBelowMs);
  }

  /** {@inheritDoc LogStore.owner} */
  get owner(): LogOwner {
    const { cluster, nodeId } = this.#options;
    return { cluster, nodeId };
  }

  /**
   * {@inheritDoc LogStore.open}
   *
   * @throws {DirectoryLockedError} Another process uses the directory.
   * @throws {ForeignStorageError} The directory has another node ID, cluster or format version.
   * @throws {StorageUnusableError} The directory cannot be written or read.
   */
  async open(snapshots: FoundSnapshots = []): Promise<OpenedLog> {
    if (this.#opening !== undefined) throw new TypeError("Cannot open a log store twice");
    const opened = this.#open(snapshots);
    this.#opening = opened.then(() => {}, () => {});
    return await opened;
  }

  /** {@inheritDoc LogStore.persist} */
  persist(effect: Persist): Promise<void> {
    const running = this.#running;
    if (this.#failure !== undefined) return Promise.reject(this.#failure);
    if (running === undefined || this.#closing !== undefined) {
      return Promise.reject(new TypeError("Cannot use a log store as it must be open"));
    }
    const staged = running.core.stagedBytes;
    try {
      running.core.step({ type: "append", effect });
    } catch (error) {
      return Promise.reject(error);
    }
    this.#counts.entries += effect.entries.length;
    if (effect.resetLog) this.#firstIndex = effect.snapshot!.index + 1;
    const bytes = Math.max(0, running.core.stagedBytes - staged);
    this.#counts.bytesWritten += bytes;
    this.#pendingBytes += bytes;
    return new Promise((resolve, reject) => {
      this.#waiters.push({ token: effect.token, bytes, resolve, reject });
      this.#appendedSinceTimer = true;
      if (this.#cancelIdle === undefined) this.#armIdle();
      this.#flushSoon(running.core);
    });
  }

  /** {@inheritDoc LogStore.compact} */
  // deno-lint-ignore require-await -- converts exceptions to rejections
  async compact(through: Index): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    this.#step({ type: "compact", through });
  }

  /**
   * {@inheritDoc LogStore.remember}
   *
   * @throws {StorageUnusableError} The file cannot be written. The log remains usable.
   */
  async remember(storages: readonly KnownStorage[]): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    if (this.#running === undefined || this.#closing !== undefined) {
      throw new TypeError("Cannot use a log store as it must be open");
    }
    const { files, directory } = this.#options;
    const bytes = encodeKnownStorages(storages);
    const written = this.#wrapIoErrors(() =>
      writeAtomically(files, directory, { name: KNOWN_STORAGES_FILE, bytes })
    );
    const job = written.catch(() => {}).then(() => {
      this.#jobs.delete(job);
    });
    this.#jobs.add(job);
    await written;
  }

  /** {@inheritDoc LogStore.close} */
  close(): Promise<void> {
    return this.#closing ??= this.#close();
  }

  /** The same as {@link FileLogStore.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Counters and sizes. */
  get stats(): LogStoreStats {
    const core = this.#running?.core;
    const oldest = core && parseSegmentName(core.segments[0]!.name);
    return {
      ...this.#counts,
      pendingBatches: this.#waiters.length - this.#waiterHead,
      pendingBytes: this.#pendingBytes,
      segments: core?.segments.length ?? 0,
      firstIndex: Math.max(this.#firstIndex, oldest?.firstIndex ?? 1),
      lastIndex: (core?.nextIndex ?? 1) - 1,
    };
  }

  async #open(snapshots: FoundSnapshots): Promise<OpenedLog> {
    const { files, directory, processes } = this.#options;
    return await this.#wrapIoErrors(async () => {
      await files.makeDirectory(directory);
      const lock = await lockDirectory(directory, { files, processes });
      const disk = new DiskDriver(files, directory);
      try {
        // The lock also covers the snapshot directory, so it is now safe to read.
        const found = typeof snapshots === "function" ? await snapshots() : snapshots;
        const { recovery, wal, storageId, knownStorages } = await openLog(
          disk,
          this.#options,
          found,
        );
        const core = new WalCore(recovery.state, wal);
        this.#running = { core, disk, lock };
        this.#firstIndex = recovery.opened.entries[0]?.index ?? recovery.state.nextIndex;
        if (recovery.unmarked !== undefined) await this.persist(markOf(recovery.unmarked));
        return { ...recovery.opened, storageId, knownStorages };
      } catch (error) {
        this.#running = undefined;
        await disk.close().catch(() => {});
        await lock.close().catch(() => {});
        throw error;
      }
    });
  }

  async #wrapIoErrors<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      const code = errorCode(error);
      if (code === undefined || error instanceof StoragePoisonedError) throw error;
      if (error instanceof StorageUnusableError) throw error; // from the snapshot store
      throw new StorageUnusableError(this.#options.directory, error);
    }
  }

  /**
   * Coalesces the batches of one event loop turn. An inline write also waits for earlier messages
   * to be sent, so that peers write in parallel.
   */
  #flushSoon(core: WalCore): void {
    if (this.#flushing || core.writing) return;
    this.#flushing = true;
    const inline = this.#inline.allows(core.stagedBytes, this.#options.now());
    this.#options.environment.defer(() => {
      this.#flushing = false;
      this.#mayBlock = inline;
      try {
        this.#step({ type: "flush" });
      } finally {
        this.#mayBlock = false;
      }
    });
  }

  #step(input: WalInput): void {
    const running = this.#running;
    if (running === undefined) throw new TypeError("Cannot use a log store as it must be open");
    for (const effect of running.core.step(input)) this.#perform(effect, running);
  }

  #perform(effect: WalEffect, { disk }: Running): void {
    switch (effect.type) {
      case "job":
        this.#startJob(effect.job, disk);
        break;
      case "durable":
        this.#resolveThrough(effect.token);
        break;
      case "poisoned":
        this.#poison(effect.error, disk);
        break;
      case "closed":
        this.#ended?.();
        break;
      default:
        effect satisfies never;
    }
  }

  #startJob(job: DiskJob, disk: DiskDriver): void {
    const startedAt = this.#options.now();
    const batchesBefore = this.#counts.batches;
    const failed = (error: unknown) =>
      this.#step({ type: "failed", operation: job.operation, error });
    const bytes = smallWrite(job);
    if (this.#mayBlock && bytes !== undefined && this.#inline.allows(bytes, startedAt)) {
      let inline: boolean;
      try {
        inline = disk.performInline(job.steps);
      } catch (error) {
        return failed(error);
      }
      if (inline) return this.#done(job, { startedAt, batchesBefore, inline, isSmall: true });
    }
    const performed = disk.perform(job.steps).then(() => {
      this.#jobs.delete(performed);
      this.#done(job, { startedAt, batchesBefore, inline: false, isSmall: bytes !== undefined });
    }, (error) => {
      this.#jobs.delete(performed);
      failed(error);
    });
    performed.catch((error) => this.#break(error, disk));
    this.#jobs.add(performed);
  }

  #done(
    job: DiskJob,
    { startedAt, batchesBefore, inline, isSmall }: {
      startedAt: number;
      batchesBefore: number;
      inline: boolean;
      isSmall: boolean;
    },
  ): void {
    const { onSync, now } = this.#options;
    const syncs = job.lane === "log" && job.steps.some(({ type }) => type === "sync");
    if (syncs) {
      const ended = now();
      this.#counts.syncs++;
      if (inline) this.#counts.inlineSyncs++;
      this.#counts.lastSyncMs = ended - startedAt;
      if (isSmall) this.#inline.took(ended - startedAt, inline, ended);
    }
    this.#step({ type: "done", operation: job.operation });
    const { lastSyncMs, batches } = this.#counts;
    if (syncs && onSync) notify("onSync", () => onSync(lastSyncMs, batches - batchesBefore));
  }

  #resolveThrough(token: number): void {
    for (;;) {
      const waiter = this.#waiters[this.#waiterHead];
      if (waiter === undefined) return;
      this.#waiterHead++;
      this.#counts.batches++;
      this.#pendingBytes -= waiter.bytes;
      waiter.resolve();
      if (waiter.token === token) break;
    }
    if (this.#waiterHead < this.#waiters.length) {
      if (this.#waiterHead < 4096) return;
      this.#waiters.splice(0, this.#waiterHead);
    } else this.#waiters.length = 0;
    this.#waiterHead = 0;
  }

  /** Gives up a core that has thrown. The node halts at its next write. */
  #break(error: unknown, disk: DiskDriver): void {
    this.#isBroken = true;
    this.#poison(error, disk);
    this.#ended?.();
  }

  #poison(cause: unknown, disk: DiskDriver): void {
    const failure = new StoragePoisonedError(cause);
    this.#failure = failure;
    this.#cancelIdle?.();
    for (const waiter of this.#waiters.splice(this.#waiterHead)) waiter.reject(failure);
    this.#waiters.length = this.#waiterHead = this.#pendingBytes = 0;
    if (!failure.full) return;
    const freed = disk.perform([{ type: "remove", file: RESERVE_FILE }]).catch(() => {});
    this.#jobs.add(freed);
  }

  #armIdle(): void {
    this.#appendedSinceTimer = false;
    this.#cancelIdle = this.#options.environment.setTimer(this.#options.idleMs, () => {
      this.#cancelIdle = undefined;
      if (this.#failure !== undefined || this.#closing !== undefined) return;
      if (this.#appendedSinceTimer) this.#armIdle();
      else {
        callGuarded(
          () => this.#step({ type: "idle" }),
          (error) => this.#break(error, this.#running!.disk),
        );
      }
    });
  }

  async #close(): Promise<void> {
    await this.#opening; // a pending `open` may hold or acquire the lock
    const running = this.#running;
    this.#cancelIdle?.();
    if (running === undefined) return;
    const ended = new Promise<void>((resolve) => this.#ended = resolve);
    if (!this.#isBroken) {
      this.#step({ type: "close" });
      await ended;
    }
    await Promise.allSettled([...this.#jobs]);
    await running.disk.close().finally(running.lock.close);
  }
}

function markOf(snapshot: SnapshotMeta): Persist {
  return { type: "persist", token: -1, entries: [], snapshot, sync: true };
}
