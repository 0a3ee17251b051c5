/**
 * Noise transport messages in a stream, each after its length in two big-endian bytes (§13).
 *
 * @module
 */
import { allocate } from "../conn/records.ts";
import { type CipherState, TAG_BYTES } from "./cipher_state.ts";

const HEADER_BYTES = 2;
const MAX_PLAIN_BYTES = 0xffff - TAG_BYTES;

/** Encrypts bytes in as few records as possible. No bytes make the record that ends a stream. */
export function sealRecords(cipher: CipherState, bytes: Uint8Array): Uint8Array {
  const count = Math.ceil(bytes.length / MAX_PLAIN_BYTES) || 1;
  const records = allocate(bytes.length + count * (HEADER_BYTES + TAG_BYTES));
  for (let from = 0, at = 0; at < records.length; from += MAX_PLAIN_BYTES) {
    const plain = count === 1 ? bytes : bytes.subarray(from, from + MAX_PLAIN_BYTES);
    const length = plain.length + TAG_BYTES;
    records[at++] = length >>> 8;
    records[at++] = length;
    cipher.encrypt(plain, records, at);
    at += length;
  }
  return records;
}

/** Decrypts records from chunks of any size. It holds at most one chunk and one record. */
export class RecordOpener {
  readonly #cipher: CipherState;
  #chunk: Uint8Array = new Uint8Array();
  #at = 0;
  #headerBytes = 0;
  #length = 0;
  #partial: Uint8Array | undefined;
  #partialBytes = 0;

  constructor(cipher: CipherState) {
    this.#cipher = cipher;
  }

  /** Takes ownership of the next chunk, once {@link next} has used up the last. */
  push(chunk: Uint8Array): void {
    this.#chunk = chunk;
    this.#at = 0;
  }

  /** Returns the next plaintext, or `undefined` if it needs a chunk. Discard it after `"forged"`. */
  next(): Uint8Array | "forged" | undefined {
    const chunk = this.#chunk;
    for (; this.#headerBytes < HEADER_BYTES; this.#headerBytes++) {
      if (this.#at === chunk.length) return undefined;
      this.#length = this.#length << 8 | chunk[this.#at++]!;
    }
    let sealed = chunk.subarray(this.#at, this.#at + this.#length - this.#partialBytes);
    this.#at += sealed.length;
    if (sealed.length < this.#length) {
      (this.#partial ??= allocate(this.#length)).set(sealed, this.#partialBytes);
      if ((this.#partialBytes += sealed.length) < this.#length) return undefined;
      sealed = this.#partial;
    }
    this.#partial = undefined;
    this.#headerBytes = this.#length = this.#partialBytes = 0;
    return this.#cipher.decrypt(sealed) ?? "forged";
  }
}
