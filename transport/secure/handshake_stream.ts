/**
 * The constants and the reader that all handshakes share.
 *
 * @module
 */
import { joined } from "../../kit/pure/joined.ts";
import { PrefixedConn } from "../protocols/prefixed_conn.ts";
import type { Conn } from "../transport.ts";

// The dialler's first byte.
export const NO_SECRET = 0xd0;
export const SECRET = 0xd1;

// The acceptor's statuses.
export const ACCEPTED = 0;
export const NEEDS_SECRET = 2;
export const UNEXPECTED_SECRET = 3;
export const WRONG_SECRET = 4;
export const CHALLENGE = 5;
export const OLD_HANDSHAKE = 6;

export const NONCE_BYTES = 16;
export const PROOF_BYTES = 32;

/** The timeout of each handshake step. */
const TIMEOUT_MS = 5_000;

/** Returns unpredictable bytes. */
export function newNonce(): Uint8Array {
  return crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
}

/** Reads exact numbers of bytes, and keeps the surplus for the stream. */
export class HandshakeStream {
  readonly conn: Conn;
  #bytes: Uint8Array = new Uint8Array();

  constructor(conn: Conn) {
    this.conn = conn;
  }

  async take(count: number): Promise<Uint8Array> {
    this.conn.setReadDeadline(TIMEOUT_MS);
    while (this.#bytes.length < count) {
      const more = await this.conn.read();
      if (more === undefined) throw new Error("The stream ended during the handshake");
      this.#bytes = joined([this.#bytes, more]);
    }
    this.conn.setReadDeadline(undefined);
    const taken = this.#bytes.subarray(0, count);
    this.#bytes = this.#bytes.subarray(count);
    return taken;
  }

  /** The stream from here on. `onDone` is called at its end, perhaps more than once. */
  rest(onDone: () => void = () => {}): Conn {
    return new PrefixedConn(this.conn, this.#bytes, onDone);
  }
}
