/**
 * The format of logs and snapshots: a sequence of batches.
 *
 * ```txt
 * ff 63 6b 64 | length of the body | CRC-32 | body      numbers: 4 bytes, big-endian
 * ```
 *
 * The checksum covers the length and the body, and is seeded with the offset, so a batch is valid only where it was written. Keys and
 * values are stored in UTF-8, which has no byte `ff`, so none can look like a batch.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { crc32 } from "../../../kit/machine_crc32.ts";
import type { OpenFile } from "../../../kit/files/file_system.ts";
import type { Body } from "./batch_body.ts";

/** The format of new files. Those of format 1 are only read. */
export const LATEST_FORMAT = 2;

/** The first batch of every file; the others are lists of records. A snapshot ends with another one of these. */
export interface FileHeader {
  readonly format: number;
  /** In a log: the length of the previous log. At the end of a snapshot: the length of its log at that time. */
  readonly logBytes: number;
}

const MAGIC = 0xff636b64;
const HEADER_BYTES = 12;
const EMPTY_HEADER = new Uint8Array(HEADER_BYTES);
const WINDOW_BYTES = 1024 * 1024;

/** Encodes the batch at an offset. */
export function encodeBatch(body: Body, offset: number): Uint8Array {
  const bytes = Buffer.concat([EMPTY_HEADER, ...body]);
  bytes.writeUInt32BE(MAGIC, 0);
  bytes.writeUInt32BE(bytes.length - HEADER_BYTES, 4);
  bytes.writeUInt32BE(checksumOf(bytes, offset), 8);
  return bytes;
}

/** The body of a {@link FileHeader}. */
export function encodeHeader(logBytes: number): Body {
  return [Buffer.from(JSON.stringify({ format: LATEST_FORMAT, logBytes } satisfies FileHeader))];
}

/** `undefined` if the body holds records. */
export function decodeHeader(body: Buffer): FileHeader | undefined {
  return body[0] === "{".charCodeAt(0) ? JSON.parse(body.toString()) : undefined;
}

function checksumOf(batch: Uint8Array, offset: number): number {
  return crc32(batch.subarray(HEADER_BYTES), crc32(batch.subarray(0, 8), offset % 2 ** 31));
}

/** Reads the batches of a file of any length. */
export class BatchReader {
  readonly #file: OpenFile;
  readonly #sizeBytes: number;
  #window = Buffer.alloc(0);
  #windowOffset = 0;
  /** Where the last valid batch ends. */
  offset: number = 0;
  /** The last valid batch. */
  last: Uint8Array = new Uint8Array();

  constructor(file: OpenFile, sizeBytes: number) {
    this.#file = file;
    this.#sizeBytes = sizeBytes;
  }

  /** The body of the next batch; `undefined` if there is no valid one at this offset. */
  async next(): Promise<Buffer | undefined> {
    const batch = await this.#batchAt(this.offset);
    if (batch === undefined) return undefined;
    this.offset += batch.length;
    this.last = batch;
    return batch.subarray(HEADER_BYTES);
  }

  /** Whether a valid batch follows. That proves corruption, not a torn write, as each batch is synced before the next. */
  async hasLaterBatch(): Promise<boolean> {
    for (let from = this.offset + 1; from < this.#sizeBytes; from += WINDOW_BYTES) {
      const bytes = await this.#read(from, WINDOW_BYTES);
      for (let at = bytes.indexOf(0xff); at >= 0; at = bytes.indexOf(0xff, at + 1)) {
        if (await this.#batchAt(from + at) !== undefined) return true;
      }
    }
    return false;
  }

  async #batchAt(offset: number): Promise<Buffer | undefined> {
    if (offset + HEADER_BYTES > this.#sizeBytes) return undefined;
    const header = await this.#read(offset, HEADER_BYTES);
    const length = HEADER_BYTES + header.readUInt32BE(4);
    if (header.readUInt32BE(0) !== MAGIC || offset + length > this.#sizeBytes) return undefined;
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
