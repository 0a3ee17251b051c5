/**
 * The records in a batch: a JSON array in format 1, and in format 2 a zero byte followed by
 * length-prefixed binary records. A file of format 2 may hold both.
 *
 * @module
 */
import type { Buffer } from "node:buffer";
import { Reader, Writer } from "../../../transport/rpc/encoding.ts";
import type { WalRecord } from "../core/replica/records.ts";
import { recordCodec } from "./record_codec.ts";

/** The parts of a batch's content. */
export type Body = readonly Uint8Array[];

const BINARY = Uint8Array.of(0);

/** Encodes the bodies of consecutive batches, in format 2. */
export class BodyEncoder {
  readonly #writer = new Writer((bytes) => {
    this.#parts.push(bytes);
    this.length += bytes.length;
  });
  #parts: Uint8Array[] = [BINARY];
  /** The size of the current body, to within 128 KiB. */
  length: number = 0;

  add(record: WalRecord): void {
    this.#writer.begin();
    recordCodec.write(this.#writer, record);
    this.#writer.end();
  }

  /** Returns the current body, and starts the next. */
  take(): Body {
    this.#writer.flush();
    this.#writer.symbols.clear();
    const body = this.#parts;
    this.#parts = [BINARY];
    this.length = 0;
    return body;
  }
}

/** Passes each record of a body to `apply`. */
export function decodeBody(body: Buffer, apply: (record: WalRecord) => void): void {
  if (body[0] !== BINARY[0]) {
    for (const record of JSON.parse(body.toString())) apply(record);
    return;
  }
  const reader = new Reader();
  reader.push(body.subarray(1), () => apply(recordCodec.read(reader)));
}
