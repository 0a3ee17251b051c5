import { ByteReader as Bytes } from "../../../kit/pure/byte_reader.ts";
import { DecodeError, type DecodeReason } from "./decode_error.ts";

/**
 * Reads a Scuttlebutt frame. Every method throws a {@link DecodeError} on truncated or malformed
 * input.
 */
export class ByteReader extends Bytes {
  /** Throws a {@link DecodeError}. */
  override fail(message: string, reason: DecodeReason = "decode", offset: number = this.at): never {
    throw new DecodeError(`Cannot decode a frame as ${message}`, { offset, reason });
  }

  /** Reads a flags byte, rejecting bits outside `known`. */
  flags(known: number): number {
    const flags = this.u8();
    if ((flags & ~known) !== 0) {
      this.fail(`a flag is unknown: current value is ${flags}`, "decode", this.at - 1);
    }
    return flags;
  }

  /** Reads a minimally encoded varint from 0 to 2^53 − 1. */
  varint(): number {
    const begin = this.at;
    let value = 0;
    let factor = 1;
    for (let length = 1; length <= 8; length++) {
      const byte = this.u8();
      value += (byte & 0x7f) * factor;
      factor *= 0x80;
      if (byte >= 0x80) continue;
      if (byte === 0 && length > 1) this.fail("a number is overlong", "decode", begin);
      if (value > Number.MAX_SAFE_INTEGER) this.fail("a number is too large", "decode", begin);
      return value;
    }
    return this.fail("a number is too long", "decode", begin);
  }

  /** Reads a UTF-8 string of at most `maxBytes`. */
  string(maxBytes: number): string {
    const begin = this.at;
    const length = this.varint();
    if (length > this.left) this.fail("a string is truncated", "decode", begin);
    if (length > maxBytes) {
      this.fail(
        `a string must have at most ${maxBytes} bytes: current value is ${length}`,
        "limit",
        begin,
      );
    }
    return this.text(length, begin);
  }

  /** Reads a name: 1 to 255 bytes without NUL. */
  name(): string {
    const begin = this.at;
    const text = this.string(255);
    if (text === "" || text.includes("\0")) {
      this.fail("a name is empty or contains NUL", "decode", begin);
    }
    return text;
  }

  /** Reads a section of `length` bytes with `read`, which must use it up. */
  section<T>(length: number, read: () => T): T {
    if (length > this.left) this.fail("a section is truncated");
    const end = this.end;
    this.end = this.at + length;
    const value = read();
    if (this.left > 0) this.fail("a section has trailing bytes");
    this.end = end;
    return value;
  }
}
