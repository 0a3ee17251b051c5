/**
 * The records of a connection over HTTP/1.1, or of a direct stream: a byte of type and a big-endian 24-bit number.
 *
 * @module
 */
import { Buffer } from "node:buffer";

/** A single ignored byte, which pads an upload or keeps a response alive. */
export const PADDING = 0;
/** The number is the length of the bytes that follow. */
export const DATA = 1;
/** The receiver has read this many more bytes. */
export const CREDIT = 2;
/** The sender has closed the connection. A stream that stops without this record was reset. */
export const END = 3;
/** The upload with this probe number has begun to arrive; with 0, more of an upload has. On a direct stream, a ping. */
export const PROGRESS = 4;

const HEADER_BYTES = 4;

/** Uninitialized memory. Small sizes come from a pool, which is far cheaper than an `ArrayBuffer` each. */
export function allocate(length: number): Uint8Array {
  const { buffer, byteOffset } = Buffer.allocUnsafe(length);
  return new Uint8Array(buffer, byteOffset, length);
}

function copyOf(bytes: Uint8Array): Uint8Array {
  const copy = allocate(bytes.length);
  copy.set(bytes);
  return copy;
}

/** Encodes a record. */
export function encodeRecord(type: number, number: number, data?: Uint8Array): Uint8Array {
  const record = allocate(HEADER_BYTES + (data?.length ?? 0));
  record[0] = type;
  record[1] = number >>> 16;
  record[2] = number >>> 8;
  record[3] = number;
  if (data !== undefined) record.set(data, HEADER_BYTES);
  return record;
}

/** The callbacks of a {@link RecordReader}. */
export interface RecordHandlers {
  /** The next data, which may be part of a record. */
  data(bytes: Uint8Array): void;
  control(type: number, number: number): void;
}

/** Decodes records from chunks of any size. */
export class RecordReader {
  readonly #handlers: RecordHandlers;
  readonly #copies: boolean;
  #header = 0;
  #headerBytes = 0;
  #remainingBytes = 0;

  /** Unless `copies` is false, the data shares no memory with a chunk. */
  constructor(handlers: RecordHandlers, { copies = true }: { readonly copies?: boolean } = {}) {
    this.#copies = copies;
    this.#handlers = handlers;
  }

  /** Returns false at a record of an unknown type. */
  push(chunk: Uint8Array): boolean {
    for (let at = 0; at < chunk.length;) {
      if (this.#remainingBytes > 0) {
        const data = chunk.subarray(at, at + this.#remainingBytes);
        at += data.length;
        this.#remainingBytes -= data.length;
        this.#handlers.data(this.#copies ? copyOf(data) : data);
        continue;
      }
      const byte = chunk[at++]!;
      if (this.#headerBytes === 0 && byte === PADDING) continue;
      if (this.#headerBytes === 0 && byte > PROGRESS) return false;
      this.#header = this.#header << 8 | byte;
      if (++this.#headerBytes < HEADER_BYTES) continue;
      const type = this.#header >>> 24, number = this.#header & 0xff_ffff;
      this.#headerBytes = 0;
      if (type === DATA) this.#remainingBytes = number;
      else this.#handlers.control(type, number);
    }
    return true;
  }
}
