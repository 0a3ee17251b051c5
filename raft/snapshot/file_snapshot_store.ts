/**
 * A file-backed snapshot store.
 *
 * @module
 */
import { createHash } from "node:crypto";
import { dirname } from "node:path";
import { notify } from "../../kit/logger.ts";
import type { Index, SnapshotMeta } from "../core/entry.ts";
import type { SnapshotOrigin, SnapshotSink, SnapshotSource, SnapshotStore } from "../log_store.ts";
import { SnapshotCorruptError, StorageUnusableError } from "../storage_error.ts";
import { errorCode, type FileSystem } from "../../kit/files/file_system.ts";
import { nodeFileSystem } from "../../kit/files/node_file_system.ts";
import { hex } from "../wal/core/segment.ts";
import { FileSink, UnfinishedFile, type UnfinishedFileOptions } from "./file_sink.ts";
import { isSnapshotFileName, snapshotFileName } from "./core/format.ts";
import { SnapshotFile } from "./snapshot_file.ts";
import { checkSnapshotId, compareNewestFirst, originKey } from "./core/snapshot_id.ts";
import { assertOptions, assertRange } from "../../kit/pure/arguments.ts";

/** Options of {@link FileSnapshotStore}. */
export interface FileSnapshotStoreOptions {
  /**
   * A dedicated directory, created if missing. Place it inside the log's, such as `snap`, so the
   * log's lock covers it.
   */
  readonly directory: string;
  /** The unit of I/O and checksumming, 1 to 67108864 bytes. @default {262144} */
  readonly chunkBytes?: number;
  /** Called for each corrupt file at startup. The file is kept but not used. */
  readonly onCorrupt?: (file: string, error: SnapshotCorruptError) => void;
  /** The file system. @default {`node:fs`} */
  readonly files?: FileSystem;
}

/** The suffix of a partially received snapshot. */
const PART = ".part";

/** An incoming snapshot transfer. */
interface Receiving {
  /** Identifies the sender and the snapshot. */
  readonly key: string;
  readonly file: UnfinishedFile;
  /** The latest stream's sink. */
  readonly sink: FileSink;
}

/**
 * Stores each snapshot as a file, which is written under a temporary name, synced and renamed.
 *
 * A full disk fails only the snapshot being written.
 */
export class FileSnapshotStore implements SnapshotStore {
  readonly #files: FileSystem;
  readonly #directory: string;
  readonly #chunkBytes: number;
  readonly #onCorrupt: FileSnapshotStoreOptions["onCorrupt"];
  readonly #stored = new Map<string, SnapshotMeta>();
  readonly #unfinished = new Set<UnfinishedFile>();
  readonly #opening = new Map<Promise<UnfinishedFile>, string>();
  #receiving: Receiving | undefined;
  /** Resolves when the last `receive` call has finished. */
  #receives: Promise<unknown> = Promise.resolve();
  #state: "new" | "open" | "closed" = "new";

  /**
   * Validates the options without performing I/O.
   *
   * @throws {RangeError} An option is out of range.
   * @throws {TypeError} There is no `directory`.
   */
  constructor(options: FileSnapshotStoreOptions) {
    assertOptions("keep snapshots", options, ["directory", "chunkBytes", "onCorrupt", "files"]);
    const { directory, chunkBytes = 256 * 1024, onCorrupt, files = nodeFileSystem } = options;
    if (typeof directory !== "string") {
      throw new TypeError(
        `Cannot keep snapshots as 'directory' must be a string: current value is ${directory}`,
      );
    }
    assertRange("keep snapshots", "chunkBytes", chunkBytes, {
      type: "integer",
      min: 1,
      max: 2 ** 26,
    });
    this.#directory = directory;
    this.#chunkBytes = chunkBytes;
    this.#onCorrupt = onCorrupt;
    this.#files = files;
  }

  /**
   * {@inheritDoc SnapshotStore.open}
   *
   * @throws {StorageUnusableError} The directory cannot be written or read.
   */
  async open(): Promise<readonly SnapshotMeta[]> {
    if (this.#state !== "new") throw new TypeError("Cannot open a snapshot store twice");
    this.#state = "open";
    try {
      await this.#files.makeDirectory(this.#directory);
      const names = await this.#files.list(this.#directory);
      for (const name of names) {
        if (name.endsWith(".snap.tmp")) await this.#files.remove(`${this.#directory}/${name}`);
        else if (isSnapshotFileName(name)) await this.#verify(name);
      }
      const newest = hex(this.latest()?.index ?? 0);
      await this.#removeParts((name) => name.slice(0, newest.length) > newest);
      // Make directory changes from before a crash durable.
      await this.#files.syncDirectory(this.#directory);
    } catch (error) {
      if (errorCode(error) === undefined) throw error;
      throw new StorageUnusableError(this.#directory, error);
    }
    return this.#metas();
  }

  /** {@inheritDoc SnapshotStore.latest} */
  latest(atLeast: Index = 0): SnapshotMeta | undefined {
    const [newest] = this.#metas();
    return newest !== undefined && newest.index >= atLeast ? newest : undefined;
  }

  /** {@inheritDoc SnapshotStore.create} */
  async create(meta: SnapshotMeta): Promise<SnapshotSink> {
    try {
      return new FileSink(await this.#openFile(meta));
    } catch (error) {
      if (errorCode(error) !== "ENOENT") throw error;
      // The directory was deleted. If its parent is gone too, so is the log or the whole volume.
      await this.#files.list(dirname(this.#directory));
      await this.#files.makeDirectory(this.#directory);
      return new FileSink(await this.#openFile(meta));
    }
  }

  /** {@inheritDoc SnapshotStore.receive} */
  receive(meta: SnapshotMeta, origin: SnapshotOrigin): Promise<SnapshotSink> {
    // Serialize: a sender may time out and retry while a partial file is being verified.
    const received = this.#receives.then(() => this.#receive(meta, origin));
    this.#receives = received.catch(() => {});
    return received;
  }

  async #receive(meta: SnapshotMeta, origin: SnapshotOrigin): Promise<SnapshotSink> {
    this.#assertOpen(meta.id);
    const key = originKey(meta, origin);
    const before = this.#receiving;
    before?.sink.revoke();
    await before?.file.idle(); // the resume offset must include the old stream's pending write
    if (before?.key === key && before.file.open) {
      const sink = new FileSink(before.file);
      this.#receiving = { ...before, sink };
      return sink;
    }
    await before?.file.abort();
    const sender = createHash("sha256").update(key).digest("hex").slice(0, 16);
    const part = `${snapshotFileName(meta)}.${sender}${PART}`;
    await this.#removeParts((name) => name === part);
    const file = await this.#openFile(meta, part);
    const sink = new FileSink(file);
    this.#receiving = { key, file, sink };
    return sink;
  }

  /** {@inheritDoc SnapshotStore.read} */
  async read(id: string, options: { readonly offset?: number } = {}): Promise<SnapshotSource> {
    const { offset = 0 } = options;
    this.#assertOpen(id);
    const stored = this.#stored.get(id);
    if (stored === undefined) throw new RangeError(`Cannot read snapshot ${id} as it must exist`);
    const file = await SnapshotFile.open(this.#files, this.#path(stored));
    const { meta, digest } = file;
    if (snapshotFileName(meta) !== snapshotFileName(stored)) {
      await file.close();
      throw new SnapshotCorruptError(id, "its file name does not match its metadata");
    }
    if (!Number.isSafeInteger(offset) || offset < 0 || offset > digest.sizeBytes) {
      await file.close();
      throw new RangeError(
        `Cannot read snapshot ${id} as 'offset' must be 0 to ${digest.sizeBytes}: current value is ${offset}`,
      );
    }
    return {
      meta,
      digest,
      async *[Symbol.asyncIterator]() {
        try {
          yield* file.chunks(offset);
        } finally {
          await file.close();
        }
      },
      close: () => file.close(),
    };
  }

  /** {@inheritDoc SnapshotStore.retain} */
  async retain(count: number, marked: Index): Promise<void> {
    const old = this.#metas().filter(({ index }) => index <= marked);
    for (const { id } of old.slice(Math.max(1, count))) await this.remove(id);
  }

  /** {@inheritDoc SnapshotStore.remove} */
  async remove(id: string): Promise<void> {
    const meta = this.#stored.get(id);
    if (meta === undefined) return;
    this.#stored.delete(id);
    await this.#files.remove(this.#path(meta));
    await this.#files.syncDirectory(this.#directory);
  }

  /** {@inheritDoc SnapshotStore.close} */
  async close(): Promise<void> {
    this.#state = "closed";
    await Promise.allSettled(this.#opening.keys());
    for (const file of [...this.#unfinished]) await file.close();
  }

  /** The same as {@link FileSnapshotStore.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** @param part The file name of an incoming transfer, which is resumed if it exists. */
  async #openFile(meta: SnapshotMeta, part?: string): Promise<UnfinishedFile> {
    this.#assertOpen(meta.id);
    // A node gives up on a call that hangs, and tries again. That call may yet truncate the file.
    const isOpening = part === undefined && [...this.#opening.values()].includes(meta.id);
    if (isOpening || [...this.#unfinished].some((other) => other.meta.id === meta.id)) {
      throw new RangeError(`Cannot write snapshot ${meta.id} as it is being written`);
    }
    const options: UnfinishedFileOptions = {
      files: this.#files,
      directory: this.#directory,
      name: part ?? `${snapshotFileName(meta)}.tmp`,
      received: part !== undefined,
      chunkBytes: this.#chunkBytes,
      ended: (ended, committed) => {
        this.#unfinished.delete(ended);
        if (committed) this.#stored.set(meta.id, meta);
      },
    };
    const opening = options.received
      ? UnfinishedFile.resume(meta, options)
      : UnfinishedFile.create(meta, options);
    this.#opening.set(opening, meta.id);
    try {
      const file = await opening;
      this.#unfinished.add(file);
      this.#assertOpen(meta.id); // if the store closed meanwhile, `close` cleans up the file
      return file;
    } finally {
      this.#opening.delete(opening);
    }
  }

  /** Deletes partial transfers, except those that `keep` accepts. */
  async #removeParts(keep: (name: string) => boolean): Promise<void> {
    for (const name of await this.#files.list(this.#directory)) {
      if (name.endsWith(PART) && !keep(name)) {
        await this.#files.remove(`${this.#directory}/${name}`);
      }
    }
  }

  async #verify(name: string): Promise<void> {
    try {
      const file = await SnapshotFile.open(this.#files, `${this.#directory}/${name}`);
      try {
        await file.verify();
        if (snapshotFileName(file.meta) !== name) {
          throw new SnapshotCorruptError(file.meta.id, "its file name does not match its metadata");
        }
        this.#stored.set(file.meta.id, file.meta);
      } finally {
        await file.close();
      }
    } catch (error) {
      if (!(error instanceof SnapshotCorruptError)) throw error;
      notify("onCorrupt", () => this.#onCorrupt?.(name, error));
    }
  }

  #path(meta: SnapshotMeta): string {
    return `${this.#directory}/${snapshotFileName(meta)}`;
  }

  #metas(): SnapshotMeta[] {
    return [...this.#stored.values()].sort(compareNewestFirst);
  }

  #assertOpen(id: string): void {
    if (this.#state !== "open") {
      throw new TypeError("Cannot use a snapshot store as it must be open");
    }
    checkSnapshotId(id);
  }
}
