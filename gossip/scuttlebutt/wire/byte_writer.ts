import { ByteWriter as Bytes } from "../../../kit/pure/byte_writer.ts";
import { varintLength } from "./lengths.ts";

const encoder = new TextEncoder();

/** Writes a frame of Scuttlebutt. */
export class ByteWriter extends Bytes {
  /** Writes an integer from 0 to 2^53 − 1 as unsigned LEB128. */
  varint(value: number): void {
    // Reserve the exact length, because packet buffers are allocated at their final size.
    this.reserve(varintLength(value));
    let rest = value;
    // The store truncates to the low eight bits.
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) this.memory[this.at++] = 0x80 | rest;
    this.memory[this.at++] = rest;
  }

  /** Writes a length-prefixed string. */
  string(text: string): void {
    // Names are short and ASCII: a loop beats the native encoder's call there.
    if (text.length < 64) {
      this.reserve(text.length + 1);
      const begin = this.at;
      this.memory[this.at++] = text.length;
      let i = 0;
      for (; i < text.length; i++) {
        const unit = text.charCodeAt(i);
        if (unit > 0x7f) break;
        this.memory[this.at++] = unit;
      }
      if (i === text.length) return;
      this.at = begin;
    }
    this.bytes(encoder.encode(text));
  }

  /** Writes length-prefixed bytes. */
  bytes(bytes: Uint8Array): void {
    this.varint(bytes.length);
    this.raw(bytes);
  }
}
