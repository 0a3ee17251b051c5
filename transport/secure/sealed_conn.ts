import { type Conn, ConnResetError } from "../transport.ts";
import type { CipherState } from "./cipher_state.ts";
import type { Ciphers } from "./noise.ts";
import { RecordOpener, sealRecords } from "./sealed_records.ts";

/** An encrypted stream. Its end is authenticated too, so a truncated stream reads as a reset. */
export class SealedConn implements Conn {
  readonly remoteAddr: string;
  readonly #conn: Conn;
  readonly #sending: CipherState;
  readonly #opener: RecordOpener;
  #hasPeerEnded = false;
  #isClosed = false;

  constructor(conn: Conn, { sending, receiving }: Ciphers) {
    this.remoteAddr = conn.remoteAddr;
    this.#conn = conn;
    this.#sending = sending;
    this.#opener = new RecordOpener(receiving);
  }

  async read(): Promise<Uint8Array | undefined> {
    while (!this.#isClosed) {
      if (this.#hasPeerEnded) return undefined;
      const plain = this.#opener.next();
      if (plain === undefined) {
        this.#opener.push(await this.#conn.read() ?? this.#fail("The peer reset the connection"));
      } else if (plain === "forged") this.#fail("The encrypted stream was altered in transit");
      else if (plain.length > 0) return plain;
      else this.#hasPeerEnded = true;
    }
    throw new ConnResetError("The connection is closed");
  }

  /** Encrypts synchronously, since an exiting process runs no microtask. */
  write(bytes: Uint8Array): Promise<void> {
    return this.#conn.write(bytes.length === 0 ? bytes : sealRecords(this.#sending, bytes));
  }

  setReadDeadline(afterMs: number | undefined): void {
    this.#conn.setReadDeadline(afterMs);
  }

  close(): Promise<void> {
    if (!this.#isClosed && !this.#hasPeerEnded) {
      this.#conn.write(sealRecords(this.#sending, new Uint8Array())).catch(() => {});
    }
    this.#isClosed = true;
    return this.#conn.close();
  }

  abort(reason?: unknown): void {
    this.#isClosed = true;
    this.#conn.abort(reason);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #fail(message: string): never {
    const error = new ConnResetError(message);
    this.abort(error);
    throw error;
  }
}
