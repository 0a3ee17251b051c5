import { writeU32, writeU64 } from "./little_endian.ts";

/**
 * Writes little-endian numbers and bytes into a growing buffer. Each protocol adds its string
 * encoding.
 */
export class ByteWriter {
  /** The buffer, written up to {@link at}. {@link reserve} may replace it. */
  protected memory: Uint8Array<ArrayBuffer>;
  /** The offset of the next write. */
  protected at: number;

  /** Allocates `capacity` bytes, and leaves the first `skipped` for a header. */
  constructor(capacity = 128, skipped = 0) {
    this.memory = new Uint8Array(capacity);
    this.at = skipped;
  }

  /** Bytes written, the skipped ones included. */
  get length(): number {
    return this.at;
  }

  /** The written bytes. Do not use the writer afterwards. */
  finish(): Uint8Array<ArrayBuffer> {
    return this.memory.subarray(0, this.at);
  }

  /** One byte. */
  u8(value: number): void {
    this.reserve(1);
    this.memory[this.at++] = value;
  }

  /** Four bytes. */
  u32(value: number): void {
    this.reserve(4);
    writeU32(this.memory, this.at, value);
    this.at += 4;
  }

  /** Eight bytes: a number from 0 to 2^53 − 1. */
  u64(value: number): void {
    this.reserve(8);
    writeU64(this.memory, this.at, value);
    this.at += 8;
  }

  /** Raw bytes. */
  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    this.memory.set(bytes, this.at);
    this.at += bytes.length;
  }

  /** Makes room for `count` more bytes. */
  protected reserve(count: number): void {
    const needed = this.at + count;
    if (needed <= this.memory.length) return;
    const grown = new Uint8Array(Math.max(needed, this.memory.length * 2));
    grown.set(this.memory.subarray(0, this.at));
    this.memory = grown;
  }
}
