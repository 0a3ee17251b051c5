import { afterSent, type ConsumableConn, type Consumer } from "../conn/consume.ts";
import { type Conn, ConnResetError } from "../transport.ts";
import type { CipherState } from "./cipher_state.ts";
import type { Ciphers } from "./noise.ts";
import { RecordOpener, sealRecords } from "./sealed_records.ts";

/** An encrypted stream. Its end is authenticated too, so a truncated stream reads as a reset. */
export class SealedConn implements ConsumableConn {
  readonly remoteAddr: string;
  readonly #conn: ConsumableConn;
  readonly #sending: CipherState;
  readonly #opener: RecordOpener;
  #hasPeerEnded = false;
  #isForged = false;
  #isClosed = false;

  constructor(conn: Conn, { sending, receiving }: Ciphers) {
    this.remoteAddr = conn.remoteAddr;
    this.#conn = conn;
    this.#sending = sending;
    this.#opener = new RecordOpener(receiving);
  }

  async read(consume?: Consumer): Promise<Uint8Array | undefined> {
    while (!this.#isClosed) {
      const plain = this.#next();
      if (plain !== undefined) return plain;
      if (this.#isForged) this.#fail("The encrypted stream was altered in transit");
      if (this.#hasPeerEnded) return undefined;
      const chunk = await (consume === undefined ? this.#conn.read() : this.#readInto(consume));
      this.#opener.push(chunk ?? this.#fail("The peer reset the connection"));
    }
    throw new ConnResetError("The connection is closed");
  }

  /** Encrypts synchronously, since an exiting process runs no microtask. */
  write(bytes: Uint8Array): Promise<void> {
    return this.#conn.write(bytes.length === 0 ? bytes : sealRecords(this.#sending, bytes));
  }

  afterSent(callback: () => void): void {
    afterSent(this.#conn, callback);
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

  /** The next plaintext; `undefined` if it needs a chunk, and from the last or a forged record on. */
  #next(): Uint8Array | undefined {
    if (this.#hasPeerEnded || this.#isForged || this.#isClosed) return undefined;
    const plain = this.#opener.next();
    if (plain === "forged") this.#isForged = true;
    else if (plain?.length === 0) this.#hasPeerEnded = true;
    else return plain;
  }

  /** Reads with a consumer. The last or a forged record ends the read with an empty chunk. */
  #readInto(consume: Consumer): Promise<Uint8Array | undefined> {
    return new Promise((resolve, reject) => {
      this.#conn.read((chunk) => {
        this.#opener.push(chunk);
        for (let plain; (plain = this.#next()) !== undefined;) consume(plain);
        if (this.#hasPeerEnded || this.#isForged) resolve(new Uint8Array());
      }).then(resolve, reject);
    });
  }

  #fail(message: string): never {
    const error = new ConnResetError(message);
    this.abort(error);
    throw error;
  }
}
