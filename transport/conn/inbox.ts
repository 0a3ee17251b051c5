/**
 * The reading half of a {@link Conn}: bytes that arrived, a reader that waits for them, and a deadline.
 *
 * @module
 */

import { handshakeTimeout } from "../../kit/scheduling/system_timeouts.ts";
import type { Consumer } from "./consume.ts";

/** Options of {@link Inbox}. */
export interface InboxOptions {
  /** Called after a read frees buffer space. */
  readonly onTaken?: () => void;
}

interface Reader {
  resolve(bytes: Uint8Array | undefined): void;
  reject(error: unknown): void;
  readonly consume: Consumer | undefined;
}

/** A receive buffer with a single reader. */
export class Inbox {
  readonly #onTaken: (() => void) | undefined;
  #chunks: Uint8Array[] = [];
  #bufferedBytes = 0;
  #done: { readonly error: Error | undefined } | undefined;
  #expired = false;
  #cancelTimer: (() => void) | undefined;
  #reader: Reader | undefined;

  constructor({ onTaken }: InboxOptions = {}) {
    this.#onTaken = onTaken;
  }

  /** Bytes that wait for a reader. */
  get bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  /** Whether nothing more can arrive. */
  get done(): boolean {
    return this.#done !== undefined;
  }

  /** Takes ownership of a chunk. Empty chunks and chunks after the end are ignored. */
  push(bytes: Uint8Array): void {
    if (this.#done !== undefined || bytes.length === 0) return;
    // A read is pending only while no chunk waits, so this keeps the order.
    if (this.#reader?.consume !== undefined) return this.#reader.consume(bytes);
    this.#chunks.push(bytes);
    this.#bufferedBytes += bytes.length;
    this.#serve();
  }

  /** Ends the stream. Buffered data can still be read. */
  end(): void {
    this.#done ??= { error: undefined };
    this.#serve();
  }

  /** Fails reads and discards buffered data, unless the stream has already ended or failed. */
  fail(error: Error): void {
    if (this.#done === undefined) {
      this.#done = { error };
      this.#chunks = [];
      this.#bufferedBytes = 0;
    }
    this.#serve();
  }

  /** Closes the local side: clears the deadline and fails reads, even after a clean end. */
  shut(error: Error): void {
    this.#cancelTimer?.();
    this.#expired = false;
    this.#chunks = [];
    this.#bufferedBytes = 0;
    this.#done = { error };
    this.#serve();
  }

  /** The next chunk, or `undefined` at the end. If no chunk waits, `consume` gets all that arrive. */
  read(consume?: Consumer): Promise<Uint8Array | undefined> {
    if (this.#reader !== undefined) {
      return Promise.reject(new Error("Cannot read as another read is in progress"));
    }
    return new Promise((resolve, reject) => {
      this.#reader = { resolve, reject, consume };
      this.#serve();
    });
  }

  /** Sets or clears the deadline. Either allows reading again after a timeout. */
  setDeadline(afterMs: number | undefined): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    this.#expired = false;
    if (afterMs === undefined || afterMs === Infinity) return;
    if (this.#done?.error !== undefined) return;
    if (afterMs <= 0) return this.#expire();
    this.#cancelTimer = handshakeTimeout(afterMs, () => this.#expire());
  }

  #expire(): void {
    this.#expired = true;
    this.#serve();
  }

  #serve(): void {
    const reader = this.#reader;
    if (reader === undefined) return;
    if (this.#done?.error !== undefined) {
      this.#reader = undefined;
      this.#cancelTimer?.();
      reader.reject(this.#done.error);
    } else if (this.#expired) {
      this.#reader = undefined;
      reader.reject(new DOMException("The read deadline passed", "TimeoutError"));
    } else if (this.#chunks.length > 0) {
      this.#reader = undefined;
      const bytes = this.#chunks.shift()!;
      this.#bufferedBytes -= bytes.length;
      reader.resolve(bytes);
      this.#onTaken?.();
    } else if (this.#done !== undefined) {
      this.#reader = undefined;
      this.#cancelTimer?.();
      reader.resolve(undefined);
    }
  }
}
