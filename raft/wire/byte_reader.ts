import { ByteReader as Bytes } from "../../kit/pure/byte_reader.ts";
import { DecodeError, type DecodeReason } from "./decode_error.ts";

/** Reads a Raft frame. Every method throws a {@link DecodeError} on truncated input. */
export class ByteReader extends Bytes {
  /** Rejects the frame. */
  override fail(what: string, reason: DecodeReason = "decode", offset: number = this.at): never {
    throw new DecodeError(what, offset, reason);
  }

  /** Reads a UTF-8 string of at most `maxBytes` with a u16 length prefix. */
  string(maxBytes: number): string {
    this.need(2);
    const length = this.bytes[this.next]! | this.bytes[this.next + 1]! << 8;
    if (length > maxBytes) {
      this.fail(
        `a string must have at most ${maxBytes} bytes: current value is ${length}`,
        "limit",
      );
    }
    this.next += 2;
    this.need(length);
    return this.text(length);
  }

  /** Reads a node ID of 1 to 255 bytes. */
  nodeId(): string {
    const id = this.string(255);
    if (id === "") this.fail("a node id is empty");
    return id;
  }
}
