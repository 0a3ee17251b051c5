/**
 * Numbered JSON values on a stream: four bytes of length, four of the number, the text. An empty payload stands for `undefined`.
 *
 * @module
 */
import { Buffer } from "node:buffer";

/** The largest payload. The largest change fits, even with worst-case JSON escaping. */
export const MAX_FRAME_BYTES: number = 160 * 1024 * 1024;

const decoder = new TextDecoder("utf-8", { fatal: true });

/** One value with its number. */
export interface Frame {
  readonly id: number;
  readonly value: unknown;
}

/** Encodes a value that is JSON already. @throws {RangeError} When it is too large. */
export function frameOfText(id: number, text: string): Uint8Array {
  const length = Buffer.byteLength(text);
  if (length > MAX_FRAME_BYTES) {
    throw new RangeError(
      `Cannot send a value as it must have at most ${MAX_FRAME_BYTES} bytes: current value is ${length}`,
    );
  }
  const bytes = Buffer.allocUnsafe(8 + length);
  bytes.writeUInt32BE(length, 0);
  bytes.writeUInt32BE(id, 4);
  bytes.write(text, 8);
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Reassembles frames from the chunks of a stream. */
export class Frames {
  #chunks: Uint8Array[] = [];
  #bytes = 0;

  /**
   * Consumes a chunk.
   *
   * @returns The frames that it completes.
   * @throws {RangeError | SyntaxError} When the bytes are malformed.
   */
  push(chunk: Uint8Array): readonly Frame[] {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    const frames: Frame[] = [];
    for (let header = this.#header(); header !== undefined; header = this.#header()) {
      const bytes = this.#take(8 + header.length);
      const text = decoder.decode(bytes.subarray(8));
      frames.push({ id: header.id, value: text === "" ? undefined : JSON.parse(text) });
    }
    return frames;
  }

  /** The header of the next frame, once that frame is complete. */
  #header(): { readonly length: number; readonly id: number } | undefined {
    if (this.#bytes < 8) return undefined;
    if (this.#chunks[0]!.length < 8) this.#join();
    const first = this.#chunks[0]!;
    const view = new DataView(first.buffer, first.byteOffset, first.byteLength);
    const length = view.getUint32(0);
    if (length > MAX_FRAME_BYTES) {
      throw new RangeError(`Cannot read a value of ${length} bytes: at most ${MAX_FRAME_BYTES}`);
    }
    return this.#bytes < 8 + length ? undefined : { length, id: view.getUint32(4) };
  }

  #take(length: number): Uint8Array {
    if (this.#chunks[0]!.length < length) this.#join();
    const first = this.#chunks[0]!;
    if (first.length === length) this.#chunks.shift();
    else this.#chunks[0] = first.subarray(length);
    this.#bytes -= length;
    return first.subarray(0, length);
  }

  #join(): void {
    const all = new Uint8Array(this.#bytes);
    let at = 0;
    for (const chunk of this.#chunks) {
      all.set(chunk, at);
      at += chunk.length;
    }
    this.#chunks = [all];
  }
}
