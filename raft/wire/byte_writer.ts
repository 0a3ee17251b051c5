import { ByteWriter as Bytes } from "../../kit/pure/byte_writer.ts";

const encoder = new TextEncoder();

/** Writes a Raft frame. */
export class ByteWriter extends Bytes {
  /** Writes a UTF-8 string with a u16 length prefix. */
  string(text: string): void {
    const bytes = encoder.encode(text);
    if (bytes.length > 0xffff) {
      throw new RangeError(
        `Cannot encode a string as it must have at most 65535 bytes: current value is ${bytes.length}`,
      );
    }
    this.u8(bytes.length);
    this.u8(bytes.length >>> 8);
    this.raw(bytes);
  }
}
