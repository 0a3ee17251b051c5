/**
 * The control plane's RPC: JSON over one lazily dialled stream per peer.
 *
 * @module
 */
import type { Clock } from "../../../kit/clock.ts";
import type { Faults } from "../../../kit/faults.ts";
import { InvariantError } from "../../../kit/pure/assert.ts";
import { type AnyRenaming, UNCHANGED } from "../../../kit/pure/renaming.ts";
import { type Conn, ConnResetError, type Transport, UnreachableError } from "../../transport.ts";
import { Bundles, readBundles } from "./bundles.ts";
import { FailedResponseError, NoResponseError, SENDING, UnsendableError } from "../method.ts";
import { Outbox } from "../outbox.ts";

/** Translates messages between the names in the code and those on the wire. */
export interface MessageCodec {
  readonly request: AnyRenaming;
  /** @param request In the names of the code. It may be malformed. */
  readonly responseTo: (request: unknown) => AnyRenaming;
}

const SAME_NAMES: MessageCodec = { request: UNCHANGED, responseTo: () => UNCHANGED };

/** Options of {@link JsonRpc}. */
export interface JsonRpcOptions {
  /** Its owner serves and closes it. */
  readonly transport: Pick<Transport, "dial">;
  readonly clock: Clock;
  /** @default {messages are sent as they are} */
  readonly codec?: MessageCodec;
  /** Handles a request. If it throws, the caller gets a `NoResponseError` without the cause. */
  readonly handle: (request: unknown, from: string) => unknown;
  /** Called when a peer has ended a stream that this side had opened. */
  readonly onReset?: (addr: string) => void;
  /** Schedules a flush. Messages sent before it runs share one frame. @default {queueMicrotask} */
  readonly defer?: (act: () => void) => void;
  /** Gets the messages that cannot be sent, and the failed assertions of `handle`. */
  readonly faults?: Faults;
}

/** Options of {@link JsonRpc.request}. */
export interface RequestOptions {
  /** The response timeout, including dialling. */
  readonly timeoutMs: number;
  /**
   * Whether a request that times out while dialling fails only when the dial ends, and with its refusal
   * if there is one. @default {false}
   */
  readonly awaitsRefusal?: boolean;
}

/** An idle stream is closed after this time. */
const IDLE_MS = 60_000;

/** Sends and serves requests. */
export class JsonRpc {
  readonly #options: JsonRpcOptions;
  readonly #streams = new Map<string, Stream>();
  readonly #accepted = new Set<Conn>();
  #isClosed = false;

  constructor(options: JsonRpcOptions) {
    this.#options = options;
  }

  /**
   * Sends a request to the member at an address.
   *
   * @throws {UnreachableError} When the request was not delivered.
   * @throws {NoResponseError} When no response arrived.
   * @throws {UnsendableError} When the request cannot be encoded.
   */
  request(
    addr: string,
    request: unknown,
    { timeoutMs, awaitsRefusal }: RequestOptions,
  ): Promise<unknown> {
    if (this.#isClosed) {
      return Promise.reject(new NoResponseError("Cannot send a request as this member is closed"));
    }
    const stream = this.#streams.get(addr) ?? this.#dial(addr);
    const { codec = SAME_NAMES } = this.#options;
    try {
      const { decode } = codec.responseTo(request);
      const response = stream.request(codec.request.encode(request as never), timeoutMs, decode);
      if (!awaitsRefusal || stream.hasOpened) return response;
      return response.catch(async (error) => {
        const cause = stream.hasOpened ? undefined : await stream.dialError;
        throw cause instanceof UnreachableError && cause.refused ? cause : error;
      });
    } catch (cause) {
      return Promise.reject(this.#unsendable(`a request to ${addr}`, cause));
    }
  }

  #unsendable(what: string, cause: unknown): Error {
    const error = new UnsendableError(what, cause);
    this.#options.faults?.tolerate(SENDING, error);
    return error;
  }

  /**
   * Between busy event loops a handshake can outlast every request, while after packet loss a new
   * dial is faster than the old one. So the dials overlap, and the first to succeed is used.
   */
  #dial(addr: string): Stream {
    const dialling = this.#options.transport.dial(addr);
    const stream = this.#addStream(addr);
    stream.dialError = dialling.then((conn) => {
      if (this.#isClosed) conn.abort();
      else (this.#streams.get(addr) ?? this.#addStream(addr)).open(conn);
    }, (error) => {
      if (!stream.hasOpened) stream.end(error);
      return error;
    });
    return stream;
  }

  #addStream(addr: string): Stream {
    const stream = new Stream(this.#options, addr, () => this.#streams.delete(addr));
    this.#streams.set(addr, stream);
    return stream;
  }

  /** Serves the requests on a stream that another member opened. */
  async serve(conn: Conn): Promise<void> {
    if (this.#isClosed) return conn.abort();
    this.#accepted.add(conn);
    try {
      const outbox = new Outbox(Promise.resolve(conn), () => {}); // reading fails, too
      const bundles = new Bundles(outbox, this.#options.defer);
      await readBundles(conn, (id, request) => void this.#respond(bundles, id, request, conn));
      await conn.close();
    } catch {
      conn.abort();
    } finally {
      this.#accepted.delete(conn);
    }
  }

  async #respond(bundles: Bundles, id: number, message: unknown, conn: Conn): Promise<void> {
    const { codec = SAME_NAMES, handle, faults } = this.#options;
    let isHandled = false;
    try {
      const request = codec.request.decode(message);
      const response = await handle(request, conn.remoteAddr);
      isHandled = true;
      bundles.push(id, codec.responseTo(request).encode(response as never));
    } catch (error) {
      if (isHandled) this.#unsendable(`a response to ${conn.remoteAddr}`, error);
      else if (error instanceof InvariantError) faults?.fail(error);
      bundles.push(id, undefined);
    }
  }

  /** Ends all streams. Idempotent. */
  close(): void {
    this.#isClosed = true;
    for (const stream of [...this.#streams.values()]) stream.end(new NoResponseError("closed"));
    for (const conn of this.#accepted) conn.abort();
  }
}

interface Pending {
  readonly sentMs: number;
  readonly timeoutMs: number;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
}

/** One stream to a member. */
class Stream {
  /** Resolves when the dial that began with this stream ends. */
  dialError: Promise<unknown> | undefined;
  readonly #addr: string;
  readonly #clock: Clock;
  readonly #onClose: () => void;
  readonly #onReset: JsonRpcOptions["onReset"];
  readonly #pending = new Map<number, Pending>();
  readonly #conn = Promise.withResolvers<Conn>();
  readonly #bundles: Bundles;
  #lastId = 0;
  #isClosed = false;
  #usedMs: number;
  #openedMs = -Infinity;
  /** The last request id at the time of the latest response. */
  #lastIdAtResponse = 0;
  /** One timer serves all request timeouts and the idle timeout. */
  #dueMs = Infinity;
  #cancel: () => void = () => {};

  constructor({ clock, defer, onReset }: JsonRpcOptions, addr: string, onClose: () => void) {
    this.#onReset = onReset;
    this.#addr = addr;
    this.#clock = clock;
    this.#onClose = onClose;
    this.#usedMs = clock.now();
    this.#bundles = new Bundles(new Outbox(this.#conn.promise, (error) => this.end(error)), defer);
  }

  get hasOpened(): boolean {
    return this.#openedMs !== -Infinity;
  }

  /** Sends the queued requests over `conn`, or aborts it if an earlier dial has succeeded. */
  open(conn: Conn): void {
    if (this.hasOpened) return conn.abort();
    this.#openedMs = this.#clock.now();
    this.#conn.resolve(conn);
    if (this.#dueMs === Infinity) this.#scheduleCheck(this.#usedMs + IDLE_MS);
    void this.#read(conn);
  }

  /** @throws When the request cannot be encoded. */
  request(request: unknown, timeoutMs: number, decode: AnyRenaming["decode"]): Promise<unknown> {
    const id = ++this.#lastId;
    const sentMs = this.#usedMs = this.#clock.now();
    this.#bundles.push(id, request);
    return new Promise((resolve, reject) => {
      this.#pending.set(id, {
        sentMs,
        timeoutMs,
        resolve: (response) => resolve(decode(response)),
        reject,
      });
      if (sentMs + timeoutMs < this.#dueMs) this.#scheduleCheck(sentMs + timeoutMs);
    });
  }

  async #read(conn: Conn): Promise<void> {
    try {
      await readBundles(conn, (id, value) => {
        this.#lastIdAtResponse = this.#lastId;
        const pending = this.#pending.get(id);
        if (value !== undefined) pending?.resolve(value);
        else pending?.reject(new FailedResponseError(`${this.#addr} could not handle the request`));
        // Only now, so that the end of the stream rejects a request whose response is malformed.
        this.#pending.delete(id);
      });
      throw new ConnResetError(`${this.#addr} closed the stream`);
    } catch (error) {
      if (this.#isClosed) return;
      this.end(error);
      this.#onReset?.(this.#addr);
    }
  }

  #scheduleCheck(dueMs: number): void {
    this.#cancel();
    this.#dueMs = dueMs;
    this.#cancel = this.#clock.setTimer(
      Math.max(1, dueMs - this.#clock.now()),
      () => this.#checkTimeouts(),
    );
  }

  #checkTimeouts(): void {
    const nowMs = this.#clock.now();
    let dueMs = Infinity;
    for (const [id, { sentMs, timeoutMs, reject }] of this.#pending) {
      if (nowMs < sentMs + timeoutMs) {
        dueMs = Math.min(dueMs, sentMs + timeoutMs);
        continue;
      }
      const error = new NoResponseError(`${this.#addr} did not respond within ${timeoutMs} ms`);
      reject(error);
      // Later requests must not wait behind a stream whose other end vanished. The time spent
      // dialling does not count as silence.
      const silenceLimitMs = this.#openedMs + timeoutMs;
      if (this.#lastIdAtResponse >= id) this.#pending.delete(id);
      else if (nowMs < silenceLimitMs) dueMs = Math.min(dueMs, silenceLimitMs);
      else return this.end(error);
    }
    if (dueMs === Infinity) dueMs = this.#usedMs + IDLE_MS;
    if (dueMs > nowMs) this.#scheduleCheck(dueMs);
    else this.end(new NoResponseError("idle"));
  }

  end(error: unknown): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#cancel();
    this.#onClose();
    this.#conn.promise.then((conn) => conn.abort());
    for (const { reject } of [...this.#pending.values()]) {
      reject(
        error instanceof ConnResetError
          ? new NoResponseError(`${this.#addr} reset the stream`, { cause: error })
          : error,
      );
    }
  }
}
