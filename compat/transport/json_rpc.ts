/**
 * Questions and answers between members: JSON, over one stream to each that is asked, opened when it is needed.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import { type Conn, ConnResetError, type Transport } from "../../transport/transport.ts";
import { Bundles, readBundles } from "./bundles.ts";
import { NoResponseError } from "../../transport/rpc/method.ts";
import { Outbox } from "../../transport/rpc/outbox.ts";

/** Options of {@link JsonRpc}. */
export interface JsonRpcOptions {
  /** Carries the streams; served and closed by who made it. */
  readonly transport: Pick<Transport, "dial">;
  readonly clock: Clock;
  /** Answers what others ask. What it throws is told to nobody: the other side hears that there is no answer. */
  readonly handle: (question: unknown, from: string) => unknown;
  /** All that is said until it calls back travels as one. @default {queueMicrotask} */
  readonly defer?: (act: () => void) => void;
}

/** Options of {@link JsonRpc.request}. */
export interface AskOptions {
  /** How long an answer may take, dialling included. */
  readonly timeoutMs: number;
}

/** A stream that nobody used for so long is closed. */
const IDLE_MS = 60_000;

/** Asks other members, and answers them. */
export class JsonRpc {
  readonly #options: JsonRpcOptions;
  readonly #streams = new Map<string, Stream>();
  readonly #accepted = new Set<Conn>();
  #closed = false;

  constructor(options: JsonRpcOptions) {
    this.#options = options;
  }

  /**
   * Asks the member at an address.
   *
   * @throws {UnreachableError} When nobody is there. The question was not heard.
   * @throws {NoResponseError} When no answer came.
   */
  request(addr: string, question: unknown, { timeoutMs }: AskOptions): Promise<unknown> {
    if (this.#closed) {
      return Promise.reject(new NoResponseError("Cannot ask as this member is closed"));
    }
    let stream = this.#streams.get(addr);
    if (stream === undefined) {
      const made = new Stream(this.#options, addr, () => {
        if (this.#streams.get(addr) === made) this.#streams.delete(addr);
      });
      this.#streams.set(addr, stream = made);
    }
    return stream.ask(question, timeoutMs);
  }

  /** Answers what comes on a stream that another member opened. */
  async serve(conn: Conn): Promise<void> {
    if (this.#closed) return conn.abort();
    this.#accepted.add(conn);
    try {
      const outbox = new Outbox(Promise.resolve(conn), () => {}); // reading fails, too
      const bundles = new Bundles(outbox, this.#options.defer);
      await readBundles(conn, (id, question) => void this.#answer(bundles, id, question, conn));
      await conn.close();
    } catch {
      conn.abort();
    } finally {
      this.#accepted.delete(conn);
    }
  }

  async #answer(bundles: Bundles, id: number, question: unknown, conn: Conn): Promise<void> {
    try {
      bundles.push(id, await this.#options.handle(question, conn.remoteAddr));
    } catch {
      bundles.push(id, undefined);
    }
  }

  /** Ends all streams. Idempotent. */
  close(): void {
    this.#closed = true;
    for (const stream of [...this.#streams.values()]) stream.end(new NoResponseError("closed"));
    for (const conn of this.#accepted) conn.abort();
  }
}

interface Pending {
  readonly askedMs: number;
  readonly timeoutMs: number;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/** One stream to a member. */
class Stream {
  readonly #addr: string;
  readonly #clock: Clock;
  readonly #ended: () => void;
  readonly #pending = new Map<number, Pending>();
  readonly #conn: Promise<Conn>;
  readonly #bundles: Bundles;
  #lastId = 0;
  #over = false;
  #usedMs: number;
  /** The last question that had been asked when something was heard. */
  #heardUpTo = 0;
  /** One timer serves all questions, and the end of an idle stream. */
  #dueMs = Infinity;
  #cancel: () => void = () => {};

  constructor({ transport, clock, defer }: JsonRpcOptions, addr: string, ended: () => void) {
    this.#addr = addr;
    this.#clock = clock;
    this.#ended = ended;
    this.#usedMs = clock.now();
    this.#conn = transport.dial(addr);
    this.#bundles = new Bundles(new Outbox(this.#conn, (error) => this.end(error)), defer);
    this.#conn.then((conn) => this.#read(conn), (error) => this.end(error));
  }

  ask(question: unknown, timeoutMs: number): Promise<unknown> {
    const id = ++this.#lastId;
    const askedMs = this.#usedMs = this.#clock.now();
    return new Promise((resolve, reject) => {
      this.#bundles.push(id, question);
      this.#pending.set(id, { askedMs, timeoutMs, resolve, reject });
      if (askedMs + timeoutMs < this.#dueMs) this.#lookAt(askedMs + timeoutMs);
    });
  }

  async #read(conn: Conn): Promise<void> {
    if (this.#over) return conn.abort();
    try {
      await readBundles(conn, (id, value) => {
        this.#heardUpTo = this.#lastId;
        const pending = this.#pending.get(id);
        this.#pending.delete(id);
        if (value !== undefined) pending?.resolve(value);
        else pending?.reject(new NoResponseError(`${this.#addr} has no answer`));
      });
      this.end(new ConnResetError(`${this.#addr} closed the stream`));
    } catch (error) {
      this.end(error);
    }
  }

  #lookAt(dueMs: number): void {
    this.#cancel();
    this.#dueMs = dueMs;
    this.#cancel = this.#clock.setTimer(Math.max(1, dueMs - this.#clock.now()), () => this.#look());
  }

  #look(): void {
    const nowMs = this.#clock.now();
    let dueMs = Infinity;
    for (const [id, { askedMs, timeoutMs, reject }] of this.#pending) {
      if (nowMs < askedMs + timeoutMs) {
        dueMs = Math.min(dueMs, askedMs + timeoutMs);
        continue;
      }
      const error = new NoResponseError(`${this.#addr} did not answer within ${timeoutMs} ms`);
      // What comes next shall not wait behind a stream whose other end vanished.
      if (this.#heardUpTo < id) return this.end(error);
      this.#pending.delete(id);
      reject(error);
    }
    if (dueMs === Infinity) dueMs = this.#usedMs + IDLE_MS;
    if (dueMs > nowMs) this.#lookAt(dueMs);
    else this.end(new NoResponseError("idle"));
  }

  end(error: unknown): void {
    if (this.#over) return;
    this.#over = true;
    this.#cancel();
    this.#ended();
    this.#conn.then((conn) => conn.abort(), () => {});
    for (const { reject } of [...this.#pending.values()]) {
      reject(
        error instanceof ConnResetError
          ? new NoResponseError(`${this.#addr} ended the stream`, { cause: error })
          : error,
      );
    }
  }
}
