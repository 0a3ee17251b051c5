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

/** Where a snapshot is written. */
export interface SinkPlace {
  /** The files. */
  readonly files: FileSystem;
  /** The store's directory. */
  readonly directory: string;
  /** The temporary file name. */
  readonly name: string;
  /** Whether this is a resumable transfer from a leader. */
  readonly received: boolean;
  /** Bytes of a chunk. */
  readonly chunkBytes: number;
  /** Called once, when it is in place or gone. */
  readonly ended: (file: UnfinishedFile, committed: boolean) => void;
}

/** The unfinished file, which outlives the stream that fills it. */
export class UnfinishedFile {
  readonly meta: SnapshotMeta;
  /** Bytes of state taken. */
  offset = 0;
  /** Whether it can still grow. */
  open = true;
  readonly #place: SinkPlace;
  readonly #file: OpenFile;
  readonly #path: string;
  readonly #chunk: Uint8Array;
  #held = 0;
  #end: number;
  readonly #hash = runningSha256();
  #writing: Promise<void> = Promise.resolve();

  private constructor(meta: SnapshotMeta, place: SinkPlace, file: OpenFile, end: number) {
    this.meta = meta;
    this.#place = place;
    this.#file = file;
    this.#end = end;
    this.#path = `${place.directory}/${place.name}`;
    this.#chunk = new Uint8Array(place.chunkBytes);
  }

  /** Makes the file. */
  static async create(meta: SnapshotMeta, place: SinkPlace): Promise<UnfinishedFile> {
    const head = encodeSnapshotHead(meta, place.chunkBytes, crc32);
    const file = await place.files.open(`${place.directory}/${place.name}`, "create");
    const unfinished = new UnfinishedFile(meta, place, file, head.length);
    await unfinished.#orGone(() => file.write(head, 0));
    return unfinished;
  }

  /** Resumes an earlier process's file after its last complete chunk, or creates the file. */
  static async resume(meta: SnapshotMeta, place: SinkPlace): Promise<UnfinishedFile> {
    let file: OpenFile;
    try {
      file = await place.files.open(`${place.directory}/${place.name}`, "write");
    } catch (error) {
      if (errorCode(error) === "ENOENT") return await UnfinishedFile.create(meta, place);
      throw error;
    }
    const head = encodeSnapshotHead(meta, place.chunkBytes, crc32);
    const unfinished = new UnfinishedFile(meta, place, file, head.length);
    const found = new Uint8Array(head.length);
    await unfinished.#orGone(async () => {
      await file.read(found, 0);
      if (found.every((byte, i) => byte === head[i])) await unfinished.#readChunks();
      else await file.write(head, 0);
    });
    return unfinished;
  }

  /** Appends snapshot data. Any failure deletes the file. */
  write(bytes: Uint8Array): Promise<void> {
    return this.#writing = this.#orGone(async () => {
      this.#hash.update(bytes);
      for (let at = 0; at < bytes.length;) {
        const count = Math.min(bytes.length - at, this.#chunk.length - this.#held);
        this.#chunk.set(bytes.subarray(at, at + count), this.#held);
        this.#held += count;
        at += count;
        this.offset += count;
        if (this.#held === this.#chunk.length) await this.#flush();
      }
    });
  }

  /** Waits for the pending write or commit to settle. */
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
    return this.#place.received;
  }

  /** Closes the file at shutdown, keeping a partial transfer for resumption. */
  async leave(): Promise<void> {
    if (!this.received) return await this.abort();
    await this.idle();
    if (!this.open) return;
    this.open = false;
    await this.#file.close();
    this.#place.ended(this, false);
  }

  /** A power failure may have kept any part of what was written: only what verifies counts. */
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
    const { files, directory } = this.#place;
    await this.#orGone(async () => {
      await this.#flush();
      const digest = { sizeBytes: this.offset, sha256: this.#hash.digest() };
      if (expected !== undefined && !sameDigest(digest, expected)) {
        throw new SnapshotCorruptError(this.meta.id, "it is not what the sender said");
      }
      await this.#file.write(encodeFooter(digest, crc32), this.#end);
      if (await this.#file.sizeBytes() !== this.#end + FOOTER_BYTES) {
        throw new SnapshotCorruptError(this.meta.id, "an earlier try had left more of it");
      }
      await this.#file.sync();
      await this.#file.close();
      await files.rename(this.#path, `${directory}/${snapshotFileName(this.meta)}`);
      await files.syncDirectory(directory);
    });
    this.open = false;
    this.#place.ended(this, true);
  }

  async #drop(): Promise<void> {
    if (!this.open) return;
    this.open = false;
    await this.#file.close();
    await this.#place.files.remove(this.#path);
    this.#place.ended(this, false);
  }

  async #flush(): Promise<void> {
    if (this.#held === 0) return;
    const data = this.#chunk.subarray(0, this.#held);
    const header = encodeChunkHeader(data, crc32);
    await this.#file.write(header, this.#end);
    await this.#file.write(data, this.#end + header.length);
    this.#end += header.length + data.length;
    this.#held = 0;
  }

  async #orGone(work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      await this.#drop().catch(() => {});
      throw error;
    }
  }
}

/** One stream's hold on an unfinished file. */
export class FileSink implements SnapshotSink {
  readonly #file: UnfinishedFile;
  #held = true;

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
    this.#use();
    await this.#file.write(chunk);
  }

  async commit(expected?: SnapshotDigest): Promise<void> {
    this.#use();
    await this.#file.commit(expected);
  }

  async abort(): Promise<void> {
    if (this.#held) await this.#file.abort();
    this.#held = false;
  }

  async suspend(): Promise<void> {
    if (this.#file.received) this.#held = false;
    else await this.abort();
  }

  /** Invalidates this sink when another stream resumes the file. */
  revoke(): void {
    this.#held = false;
  }

  #use(): void {
    if (this.#held && this.#file.open) return;
    throw new TypeError("Cannot write a snapshot as it must be open and not taken over");
  }
}

/** Whether two states are the same. */
export function sameDigest(a: SnapshotDigest, b: SnapshotDigest): boolean {
  return a.sizeBytes === b.sizeBytes && a.sha256.length === b.sha256.length &&
    a.sha256.every((byte, i) => byte === b.sha256[i]);
}
