import { readU32, readU64 } from "./little_endian.ts";

const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Reads little-endian numbers and bytes. Truncated input throws through the protocol's `fail`. */
export abstract class ByteReader {
  /** The input. */
  protected readonly bytes: Uint8Array;
  /** The end offset, exclusive. */
  protected end: number;
  /** The offset of the next read. */
  protected next: number;

  /** Reads `bytes[start, end)`. */
  constructor(bytes: Uint8Array, start = 0, end: number = bytes.length) {
    this.bytes = bytes;
    this.next = start;
    this.end = end;
  }

  /** The offset of the next read. */
  get at(): number {
    return this.next;
  }

  /** Bytes left. */
  get left(): number {
    return this.end - this.next;
  }

  /** Rejects the input at `offset`, by default the current one. */
  abstract fail(what: string, reason?: "decode" | "limit", offset?: number): never;

  /** Rejects trailing bytes. */
  done(): void {
    if (this.next !== this.end) this.fail("it is longer than what it holds");
  }

  /** One byte. */
  u8(): number {
    if (this.next >= this.end) this.fail("it is truncated");
    return this.bytes[this.next++]!;
  }

  /** Four bytes. */
  u32(): number {
    this.need(4);
    this.next += 4;
    return readU32(this.bytes, this.next - 4);
  }

  /** Eight bytes: a number from 0 to 2^53 − 1. */
  u64(): number {
    this.need(8);
    const value = readU64(this.bytes, this.next);
    if (value > Number.MAX_SAFE_INTEGER) this.fail("a number exceeds 2^53 - 1", "limit");
    this.next += 8;
    return value;
  }

  /** The next `length` bytes, without a copy. */
  raw(length: number): Uint8Array {
    this.need(length);
    this.next += length;
    return this.bytes.subarray(this.next - length, this.next);
  }

  /** Decodes the next `length` bytes, which must exist. Invalid UTF-8 fails at `offset`. */
  protected text(length: number, offset?: number): string {
    const start = this.next;
    this.next += length;
    // Names are short and ASCII: a loop beats the native decoder's call there.
    if (length < 64) {
      let text = "";
      let i = start;
      for (; i < this.next; i++) {
        const byte = this.bytes[i]!;
        if (byte > 0x7f) break;
        text += String.fromCharCode(byte);
      }
      if (i === this.next) return text;
    }
    try {
      return decoder.decode(this.bytes.subarray(start, this.next));
    } catch {
      return this.fail("a text is not UTF-8", "decode", offset);
    }
  }

  /** Fails unless `count` bytes remain. */
  protected need(count: number): void {
    if (this.next + count > this.end) this.fail("it is truncated");
  }
}
