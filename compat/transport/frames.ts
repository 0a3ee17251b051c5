/**
 * Numbered JSON values on a stream: four bytes of length, four of the number, the text. No text at all: there is no value.
 *
 * @module
 */
import { Buffer } from "node:buffer";

/** The longest value that is taken: the longest change fits, however JSON writes it. */
export const MOST_BYTES: number = 160 * 1024 * 1024;

const decoder = new TextDecoder("utf-8", { fatal: true });

/** One value with its number. */
export interface Frame {
  readonly id: number;
  readonly value: unknown;
}

/** Writes one value. @throws {RangeError} When it is too long to be taken. */
export function frameOf(id: number, value: unknown): Uint8Array {
  return frameOfText(id, value === undefined ? "" : JSON.stringify(value));
}

/** The same of a value that is JSON already. */
export function frameOfText(id: number, text: string): Uint8Array {
  const length = Buffer.byteLength(text);
  if (length > MOST_BYTES) {
    throw new RangeError(
      `Cannot send a value as it must have at most ${MOST_BYTES} bytes: current value is ${length}`,
    );
  }
  const bytes = Buffer.allocUnsafe(8 + length);
  bytes.writeUInt32BE(length, 0);
  bytes.writeUInt32BE(id, 4);
  bytes.write(text, 8);
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Puts values together from the chunks of a stream. */
export class Frames {
  #chunks: Uint8Array[] = [];
  #bytes = 0;

  /**
   * Takes the next bytes.
   *
   * @returns The values that are whole by now.
   * @throws {RangeError | SyntaxError} When these are no frames.
   */
  push(chunk: Uint8Array): readonly Frame[] {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    const frames: Frame[] = [];
    for (let head = this.#head(); head !== undefined; head = this.#head()) {
      const bytes = this.#take(8 + head.length);
      const text = decoder.decode(bytes.subarray(8));
      frames.push({ id: head.id, value: text === "" ? undefined : JSON.parse(text) });
    }
    return frames;
  }

  /** The head of the next frame, once all of the frame is there. */
  #head(): { readonly length: number; readonly id: number } | undefined {
    if (this.#bytes < 8) return undefined;
    if (this.#chunks[0]!.length < 8) this.#join();
    const first = this.#chunks[0]!;
    const view = new DataView(first.buffer, first.byteOffset, first.byteLength);
    const length = view.getUint32(0);
    if (length > MOST_BYTES) {
      throw new RangeError(`Cannot take a value of ${length} bytes: at most ${MOST_BYTES}`);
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
