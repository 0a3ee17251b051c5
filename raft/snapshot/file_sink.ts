import type { SnapshotMeta } from "../core/entry.ts";
import type { SnapshotDigest, SnapshotSink } from "../log_store.ts";
import { SnapshotCorruptError } from "../storage_error.ts";
import { errorCode, type FileSystem, type OpenFile } from "../../kit/files/file_system.ts";
import {
  CHUNK_HEADER_BYTES,
  encodeChunkHeader,
  encodeFooter,
  encodeSnapshotHead,
  FOOTER_BYTES,
  snapshotFileName,
} from "./core/format.ts";
import { crc32, runningSha256 } from "./snapshot_file.ts";

/** Options of {@link UnfinishedFile}. */
export interface UnfinishedFileOptions {
  readonly files: FileSystem;
  /** The store's directory. */
  readonly directory: string;
  /** The temporary file name. */
  readonly name: string;
  /** Whether this is a resumable transfer from a leader. */
  readonly received: boolean;
  readonly chunkBytes: number;
  /** Called once, when the file is committed, deleted or closed. */
  readonly ended: (file: UnfinishedFile, committed: boolean) => void;
}

/** A partial snapshot file, which may outlive the stream that writes it. */
export class UnfinishedFile {
  readonly meta: SnapshotMeta;
  /** Bytes of snapshot data accepted. */
  offset = 0;
  /** Whether the file accepts more writes. */
  open = true;
  readonly #options: UnfinishedFileOptions;
  readonly #file: OpenFile;
  readonly #path: string;
  readonly #chunk: Uint8Array;
  #bufferedBytes = 0;
  #end: number;
  readonly #hash = runningSha256();
  #writing: Promise<void> = Promise.resolve();

  private constructor(
    meta: SnapshotMeta,
    options: UnfinishedFileOptions,
    file: OpenFile,
    end: number,
  ) {
    this.meta = meta;
    this.#options = options;
    this.#file = file;
    this.#end = end;
    this.#path = `${options.directory}/${options.name}`;
    this.#chunk = new Uint8Array(options.chunkBytes);
  }

  /** Creates the file and writes its header. */
  static async create(meta: SnapshotMeta, options: UnfinishedFileOptions): Promise<UnfinishedFile> {
    const head = encodeSnapshotHead(meta, options.chunkBytes, crc32);
    const file = await options.files.open(`${options.directory}/${options.name}`, "create");
    const unfinished = new UnfinishedFile(meta, options, file, head.length);
    await unfinished.#deleteOnError(() => file.write(head, 0));
    return unfinished;
  }

  /** Resumes an earlier process's file after its last complete chunk, or creates the file. */
  static async resume(meta: SnapshotMeta, options: UnfinishedFileOptions): Promise<UnfinishedFile> {
    let file: OpenFile;
    try {
      file = await options.files.open(`${options.directory}/${options.name}`, "write");
    } catch (error) {
      if (errorCode(error) === "ENOENT") return await UnfinishedFile.create(meta, options);
      throw error;
    }
    const head = encodeSnapshotHead(meta, options.chunkBytes, crc32);
    const unfinished = new UnfinishedFile(meta, options, file, head.length);
    const found = new Uint8Array(head.length);
    await unfinished.#deleteOnError(async () => {
      await file.read(found, 0);
      if (found.every((byte, i) => byte === head[i])) await unfinished.#readChunks();
      else await file.write(head, 0);
    });
    return unfinished;
  }

  /** Appends snapshot data. Any failure deletes the file. */
  write(bytes: Uint8Array): Promise<void> {
    return this.#writing = this.#deleteOnError(async () => {
      this.#hash.update(bytes);
      for (let at = 0; at < bytes.length;) {
        const count = Math.min(bytes.length - at, this.#chunk.length - this.#bufferedBytes);
        this.#chunk.set(bytes.subarray(at, at + count), this.#bufferedBytes);
        this.#bufferedBytes += count;
        at += count;
        this.offset += count;
        if (this.#bufferedBytes === this.#chunk.length) await this.#flush();
      }
    });
  }

  /** Waits for the pending write or commit to finish. */
  async idle(): Promise<void> {
    await this.#writing.catch(() => {});
  }

  /** Syncs the file, renames it, then syncs the directory. */
  commit(expected: SnapshotDigest | undefined): Promise<void> {
    return this.#writing = this.#commit(expected);
  }

  /**
   * Deletes the file unless a pending commit succeeds. Waits first, since the descriptor and name
   * are still in use.
   */
  async abort(): Promise<void> {
    await this.idle();
    await this.#drop();
  }

  /** Whether this is a resumable transfer from a leader. */
  get received(): boolean {
    return this.#options.received;
  }

  /** Closes the file at shutdown, keeping a partial transfer for resumption. */
  async close(): Promise<void> {
    if (!this.received) return await this.abort();
    await this.idle();
    if (!this.open) return;
    this.open = false;
    await this.#file.close();
    this.#options.ended(this, false);
  }

  /** Keeps the valid prefix of chunks, since a power failure may have torn any write. */
  async #readChunks(): Promise<void> {
    const bytes = new Uint8Array(CHUNK_HEADER_BYTES + this.#chunk.length);
    const data = bytes.subarray(CHUNK_HEADER_BYTES);
    while (await this.#file.read(bytes, this.#end) === bytes.length) {
      if (encodeChunkHeader(data, crc32).some((byte, i) => byte !== bytes[i])) return;
      this.#hash.update(data);
      this.offset += data.length;
      this.#end += bytes.length;
    }
  }

  async #commit(expected: SnapshotDigest | undefined): Promise<void> {
    const { files, directory } = this.#options;
    await this.#deleteOnError(async () => {
      await this.#flush();
      const digest = { sizeBytes: this.offset, sha256: this.#hash.digest() };
      if (expected !== undefined && !sameDigest(digest, expected)) {
        throw new SnapshotCorruptError(this.meta.id, "its digest differs from the sender's");
      }
      await this.#file.write(encodeFooter(digest, crc32), this.#end);
      if (await this.#file.sizeBytes() !== this.#end + FOOTER_BYTES) {
        throw new SnapshotCorruptError(this.meta.id, "an earlier transfer left trailing data");
      }
      await this.#file.sync();
      await this.#file.close();
      await files.rename(this.#path, `${directory}/${snapshotFileName(this.meta)}`);
      await files.syncDirectory(directory);
    });
    this.open = false;
    this.#options.ended(this, true);
  }

  async #drop(): Promise<void> {
    if (!this.open) return;
    this.open = false;
    await this.#file.close();
    await this.#options.files.remove(this.#path);
    this.#options.ended(this, false);
  }

  async #flush(): Promise<void> {
    if (this.#bufferedBytes === 0) return;
    const data = this.#chunk.subarray(0, this.#bufferedBytes);
    const header = encodeChunkHeader(data, crc32);
    await this.#file.write(header, this.#end);
    await this.#file.write(data, this.#end + header.length);
    this.#end += header.length + data.length;
    this.#bufferedBytes = 0;
  }

  async #deleteOnError(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      await this.#drop().catch(() => {});
      throw error;
    }
  }
}

/** One stream's revocable handle to a partial file. */
export class FileSink implements SnapshotSink {
  readonly #file: UnfinishedFile;
  #isValid = true;

  constructor(file: UnfinishedFile) {
    this.#file = file;
  }

  get meta(): SnapshotMeta {
    return this.#file.meta;
  }

  get offset(): number {
    return this.#file.offset;
  }

  async write(chunk: Uint8Array): Promise<void> {
    this.#assertOpen();
    await this.#file.write(chunk);
  }

  async commit(expected?: SnapshotDigest): Promise<void> {
    this.#assertOpen();
    await this.#file.commit(expected);
  }

  async abort(): Promise<void> {
    if (this.#isValid) await this.#file.abort();
    this.#isValid = false;
  }

  async suspend(): Promise<void> {
    if (this.#file.received) this.#isValid = false;
    else await this.abort();
  }

  /** Invalidates this sink when another stream resumes the file. */
  revoke(): void {
    this.#isValid = false;
  }

  #assertOpen(): void {
    if (this.#isValid && this.#file.open) return;
    throw new TypeError("Cannot write a snapshot as it must be open and not taken over");
  }
}

export function sameDigest(a: SnapshotDigest, b: SnapshotDigest): boolean {
  return a.sizeBytes === b.sizeBytes && a.sha256.length === b.sha256.length &&
    a.sha256.every((byte, i) => byte === b.sha256[i]);
}
