import { Buffer } from "node:buffer";

const MAX_BYTES = 4 * 1024 * 1024;
/** Smaller buffers are too many to search, and take little memory. */
const MIN_BUFFER_BYTES = 8 * 1024;
/** A reused buffer exceeds the requested size by at most this factor. */
const MAX_WASTE_FACTOR = 1.125;

/**
 * Freed buffers, for reuse. A long-lived buffer is otherwise released only by a full garbage
 * collection, before which V8 lets tens of megabytes pile up. A full cache frees one for each that
 * it allocates.
 */
export class SpareBuffers {
  /** The oldest first. */
  readonly #buffers: Buffer[] = [];
  #bytes = 0;

  /** Uninitialized memory of `minBytes` to `maxBytes`. */
  take(minBytes: number, maxBytes: number = minBytes * MAX_WASTE_FACTOR): Buffer {
    const index = minBytes < MIN_BUFFER_BYTES
      ? -1
      : this.#buffers.findLastIndex(({ length }) => length >= minBytes && length <= maxBytes);
    if (index < 0) return Buffer.allocUnsafeSlow(minBytes);
    const [buffer] = this.#buffers.splice(index, 1);
    this.#bytes -= buffer!.length;
    return buffer!;
  }

  /** The caller must keep no view of the buffer. */
  give(buffer: Buffer): void {
    if (buffer.length < MIN_BUFFER_BYTES) return;
    this.#buffers.push(buffer);
    this.#bytes += buffer.length;
    while (this.#bytes > MAX_BYTES) this.#bytes -= this.#buffers.shift()!.length;
  }
}
