/**
 * The bytes of logs and snapshots: batches, one behind the other.
 *
 * ```txt
 * ff 63 6b 64 | length of the text | CRC-32 | JSON in UTF-8      numbers: 4 bytes, big-endian
 * ```
 *
 * The checksum covers the length and the text, and begins with the batch's offset: a batch counts only where it was written. UTF-8 has no
 * byte `ff`, so no value can look like a batch.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { crc32 } from "../../kit/machine_crc32.ts";
import type { OpenFile } from "../../kit/files/file_system.ts";

/** Files stay in format 1 while the cluster is at protocol level 1. */
export const LATEST_FORMAT = 2;

/** The first batch of every file; the others are lists of records. A snapshot ends with another one of these. */
export interface FileHead {
  readonly format: number;
  /** In a log: where the log before it ends. At the end of a snapshot: how far its own log had come by then. */
  readonly logBytes: number;
}

const MAGIC = 0xff636b64;
const HEAD_BYTES = 12;
const WINDOW_BYTES = 1024 * 1024;

/** A batch of JSON, for an offset. */
export function batchOf(text: string, offset: number): Uint8Array {
  const length = Buffer.byteLength(text);
  const bytes = Buffer.allocUnsafe(HEAD_BYTES + length);
  bytes.writeUInt32BE(MAGIC, 0);
  bytes.writeUInt32BE(length, 4);
  bytes.write(text, HEAD_BYTES);
  bytes.writeUInt32BE(checksumOf(bytes, offset), 8);
  return bytes;
}

/** The text of a {@link FileHead}. */
export function headOf(format: number, logBytes: number): string {
  return JSON.stringify({ format, logBytes } satisfies FileHead);
}

function checksumOf(batch: Uint8Array, offset: number): number {
  return crc32(batch.subarray(HEAD_BYTES), crc32(batch.subarray(0, 8), offset % 2 ** 31));
}

/** Reads the batches of a file of any length. */
export class BatchReader {
  readonly #file: OpenFile;
  readonly #sizeBytes: number;
  #window = Buffer.alloc(0);
  #windowOffset = 0;
  /** Where the last good batch ends. */
  offset: number = 0;
  /** That batch. */
  last: Uint8Array = new Uint8Array();

  constructor(file: OpenFile, sizeBytes: number) {
    this.#file = file;
    this.#sizeBytes = sizeBytes;
  }

  /** What the next batch holds; `undefined`: there is no good one here. */
  async next(): Promise<unknown> {
    const batch = await this.#batchAt(this.offset);
    if (batch === undefined) return undefined;
    this.offset += batch.length;
    this.last = batch;
    return JSON.parse(batch.toString("utf8", HEAD_BYTES));
  }

  /** Whether a good batch lies further on. Each is synced before the next is written, so a crash cannot leave that. */
  async goesOn(): Promise<boolean> {
    for (let from = this.offset + 1; from < this.#sizeBytes; from += WINDOW_BYTES) {
      const bytes = await this.#read(from, WINDOW_BYTES);
      for (let at = bytes.indexOf(0xff); at >= 0; at = bytes.indexOf(0xff, at + 1)) {
        if (await this.#batchAt(from + at) !== undefined) return true;
      }
    }
    return false;
  }

  async #batchAt(offset: number): Promise<Buffer | undefined> {
    if (offset + HEAD_BYTES > this.#sizeBytes) return undefined;
    const head = await this.#read(offset, HEAD_BYTES);
    const length = HEAD_BYTES + head.readUInt32BE(4);
    if (head.readUInt32BE(0) !== MAGIC || offset + length > this.#sizeBytes) return undefined;
    const batch = await this.#read(offset, length);
    return batch.readUInt32BE(8) === checksumOf(batch, offset) ? batch : undefined;
  }

  async #read(offset: number, length: number): Promise<Buffer> {
    const at = offset - this.#windowOffset;
    if (at >= 0 && at + length <= this.#window.length) {
      return this.#window.subarray(at, at + length);
    }
    this.#window = Buffer.alloc(Math.min(Math.max(length, WINDOW_BYTES), this.#sizeBytes - offset));
    this.#windowOffset = offset;
    await this.#file.read(this.#window, offset);
    return this.#window.subarray(0, length);
  }
}
