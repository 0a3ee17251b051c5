/**
 * A connection whose first bytes have already been read.
 *
 * @module
 */
import { afterSent, type ConsumableConn, type Consumer } from "../conn/consume.ts";
import type { Conn } from "../transport.ts";

/** Replays the bytes already read, then continues with the stream. */
export class PrefixedConn implements ConsumableConn {
  readonly remoteAddr: string;
  readonly #conn: ConsumableConn;
  readonly #onDone: () => void;
  #first: Uint8Array | undefined;

  /** `onDone` is called when the local end has closed or reset it, perhaps more than once. */
  constructor(conn: Conn, first: Uint8Array | undefined, onDone: () => void) {
    this.#conn = conn;
    this.#first = first?.length === 0 ? undefined : first;
    this.#onDone = onDone;
    this.remoteAddr = conn.remoteAddr;
  }

  read(consume?: Consumer): Promise<Uint8Array | undefined> {
    const first = this.#first;
    if (first === undefined) return this.#conn.read(consume);
    this.#first = undefined;
    return Promise.resolve(first);
  }

  write(bytes: Uint8Array): Promise<void> {
    return this.#conn.write(bytes);
  }

  afterSent(callback: () => void): void {
    afterSent(this.#conn, callback);
  }

  setReadDeadline(afterMs: number | undefined): void {
    this.#conn.setReadDeadline(afterMs);
  }

  close(): Promise<void> {
    this.#first = undefined;
    return this.#conn.close().finally(this.#onDone);
  }

  abort(reason?: unknown): void {
    this.#first = undefined;
    this.#conn.abort(reason);
    this.#onDone();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
