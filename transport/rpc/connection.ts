import { blankOf } from "../../kit/pure/blank.ts";
import { microtask } from "../../kit/scheduling/microtask.ts";
import type { Clock } from "../../kit/clock.ts";
import { type Faults, runStep, unclaimedAssertionSince } from "../../kit/faults.ts";
import { InvariantError, latestFailedAssertion } from "../../kit/pure/assert.ts";
import { Queue } from "../../kit/pure/queue.ts";
import type { ConsumableConn } from "../conn/consume.ts";
import { NotServedError } from "../protocols/negotiation.ts";
import type { Conn } from "../transport.ts";
import { type Codec, Reader, Writer } from "./encoding.ts";
import {
  type Callback,
  FailedResponseError,
  type Method,
  NoResponseError,
  SENDING,
  UnsendableError,
} from "./method.ts";
import { Outbox, SLICE_BYTES } from "./outbox.ts";

// A message is its kind, its call id (0: no response is wanted), its method and its payload.
const REQUEST = 0, RESPONSE = 1, FAILED = 2, NOT_SERVED = 3;
/**
 * Timeouts count ticks, so calls read no clock and a local process pause does not time out peers.
 */
const TICKS_PER_TIMEOUT = 4;
/**
 * The timeout while large messages advance. On a slow link, one that timed out would be sent again
 * from its start, and never arrive.
 */
const TICKS_PER_LARGE_TIMEOUT = 12 * TICKS_PER_TIMEOUT;
/** It applies for this long after their last progress, since the buffers of sockets hide several slices. */
const LARGE_GRACE_TICKS = 3 * TICKS_PER_TIMEOUT;
const IDLE_MS = 60_000;

/** Sends the response to one request. */
export interface Reply<T> extends Callback<T> {
  readonly connection: Connection;
}

/** A method with its handler. */
export interface Service<Req = unknown, Res = unknown> {
  readonly method: Method<Req, Res>;
  handle(request: Req, reply: Reply<Res>): void;
}

/** Options of {@link Connection}. */
export interface ConnectionOptions {
  readonly clock: Clock;
  /** Schedules a flush. Messages sent before it runs share one write. */
  readonly defer: (act: () => void) => void;
  readonly timeoutMs: number;
  readonly services: ReadonlyMap<string, Service>;
  /** A peer's message could not be decoded or handled. The connection is reset. */
  readonly onError: (error: unknown, peer: string) => void;
  /** Gets this side's own errors. @default {`onError` gets them} */
  readonly faults?: Faults;
}

/** Symbols are kept per method, so that skipping a message of an unknown method loses none. */
interface MethodState {
  readonly method: Method<unknown, unknown>;
  readonly sent: Map<string, number>;
  readonly received: string[];
}

/** One stream between two members. Both ends may call. */
export class Connection {
  /** Called once, with the cause. */
  readonly closeListeners: Set<(cause: unknown) => void> = new Set();
  isClosed: boolean = false;
  /** Whether it stays open while it is idle. */
  isPinned: boolean = false;
  readonly #options: ConnectionOptions;
  readonly #peer: string;
  readonly #conn: Promise<Conn>;
  readonly #outbox: Outbox;
  readonly #writer = new Writer((bytes) => this.#outbox.push(bytes));
  readonly #reader = new Reader();
  readonly #methods = new Map<string, MethodState>();
  readonly #sentNames = new Map<string, number>();
  readonly #receivedNames: string[] = [];
  /** The calls from the oldest in flight to the last. */
  readonly #pending = new Queue<Callback<unknown> | undefined>();
  /** The last call id at each recent tick. */
  readonly #tickIds: number[] = [];
  #lastId = 0;
  #quietTicks = 0;
  #graceTicks = 0;
  #slicesAtLastTick = 0;
  #isFlushDue = false;
  #isHalted = false;
  #cancelTick: () => void = () => {};

  constructor(conn: Promise<Conn>, peer: string, options: ConnectionOptions) {
    this.#options = options;
    this.#peer = peer;
    this.#conn = conn;
    this.#outbox = new Outbox(conn, (error) => this.close(error));
    conn.then((conn) => this.#read(conn)).catch((error) => this.close(error));
    this.#tick();
  }

  /** Whether the peer reads too slowly: senders should hold back. */
  get isBacklogged(): boolean {
    return this.#outbox.isBacklogged;
  }

  /** The bytes that wait for the peer to read. */
  get unwrittenBytes(): number {
    return this.#outbox.unwrittenBytes;
  }

  /** Whether a call awaits its response. Close listeners still see the calls that are about to fail. */
  get hasCallsInFlight(): boolean {
    return this.#pending.size > 0;
  }

  /**
   * Sends a request. The callback is never called in this turn. Without one no response is sent, and
   * a request that cannot be sent resets the stream, since later ones must not pass it.
   */
  call<Req, Res>(method: Method<Req, Res>, request: Req, callback?: Callback<Res>): void {
    if (this.isClosed || this.#isHalted) {
      return this.#rejectSoon(callback, this.#error("is disconnected"));
    }
    const error = this.#request(callback === undefined ? 0 : this.#lastId + 1, method, request);
    if (error !== undefined) {
      return callback ? this.#rejectSoon(callback, error) : this.close(error);
    }
    if (callback === undefined) return;
    this.#lastId++;
    this.#pending.push(callback);
  }

  /** Sends a request that has no response, and may be lost. It also works after {@link halt}. */
  notify<Req>(method: Method<Req, null>, request: Req): void {
    if (!this.isClosed) this.#request(0, method, request);
  }

  /** Stops calling, responding and receiving. The messages so far still leave. */
  halt(): void {
    this.#isHalted = true;
  }

  /** Hands all messages to the stream synchronously, for a process that is exiting. */
  flushNow(): void {
    this.#flush();
    if (!this.isClosed) this.#outbox.writeNow();
  }

  /** Calls back once the stream has taken all messages so far. If it closes first, only the close listeners may learn. */
  afterWrite(callback: () => void): void {
    this.#flush();
    this.#outbox.afterWrite(callback);
  }

  /** For {@link Reply}. */
  respond(kind: number, id: number, { method, sent }: MethodState, value: unknown): void {
    if (id === 0 || this.isClosed || this.#isHalted) return;
    this.#writer.symbols = sent;
    const codec = kind === RESPONSE ? method.response : undefined;
    if (this.#send(kind, id, method.name, codec, value) === undefined) return;
    this.#send(FAILED, id, method.name, undefined, undefined);
  }

  /** Resets the stream, and fails the calls in flight. Idempotent. */
  close(cause: unknown = this.#error("is disconnected")): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#cancelTick();
    this.#conn.then((conn) => conn.abort(), () => {});
    for (const listener of this.closeListeners) runStep(() => listener(cause), this.#fail);
    while (this.#pending.size > 0) {
      runStep(() => this.#take(this.#oldestId)!.reject(cause), this.#fail);
    }
  }

  #request<Req>(id: number, method: Method<Req, unknown>, request: Req): Error | undefined {
    this.#writer.symbols = this.#stateOf(method).sent;
    return this.#send(REQUEST, id, method.name, method.request, request);
  }

  /** Returns the error of a message that cannot be sent, which leaves no trace in the stream. */
  #send<T>(
    kind: number,
    id: number,
    name: string,
    codec: Codec<T> | undefined,
    value: T,
  ): Error | undefined {
    const writer = this.#writer;
    try {
      writer.begin();
      writer.uint(kind);
      writer.uint(id);
      writer.symbol(name, this.#sentNames);
      codec?.write(writer, value);
      writer.end();
    } catch (cause) {
      return this.#discard(kind, name, cause);
    }
    if (this.#isFlushDue) return undefined;
    this.#isFlushDue = true;
    this.#options.defer(this.#flush);
  }

  #discard(kind: number, name: string, cause: unknown): Error {
    this.#writer.discard();
    const what = `a ${kind === REQUEST ? "request" : "response"} of ${name} to ${this.#peer}`;
    const error = new UnsendableError(what, cause);
    if (this.#options.faults === undefined) this.#options.onError(error, this.#peer);
    else this.#options.faults.tolerate(SENDING, error);
    return error;
  }

  #rejectSoon(callback: Callback<unknown> | undefined, error: Error): void {
    microtask(() => runStep(() => callback?.reject(error), this.#fail));
  }

  readonly #fail = (error: unknown): void => {
    if (this.#options.faults === undefined) this.#options.onError(error, this.#peer);
    else this.#options.faults.fail(error);
  };

  readonly #flush = (): void => {
    this.#isFlushDue = false;
    if (!this.isClosed) this.#writer.flush();
  };

  async #read(conn: ConsumableConn): Promise<void> {
    for (let chunk; !this.isClosed && (chunk = await conn.read(this.#consume)) !== undefined;) {
      this.#consume(chunk);
    }
    this.close();
  }

  readonly #consume = (chunk: Uint8Array): void => {
    if (this.isClosed) return;
    this.#quietTicks = 0;
    const before = latestFailedAssertion();
    try {
      this.#reader.push(chunk, this.#receive);
    } catch (error) {
      // No input can fail an assertion. Any other error may be the peer's.
      if (error instanceof InvariantError) this.#fail(error);
      else this.#options.onError(error, this.#peer);
      return this.close(error);
    }
    if (this.#reader.incompleteBytes > SLICE_BYTES) this.#graceTicks = LARGE_GRACE_TICKS;
    const assertion = unclaimedAssertionSince(before);
    if (assertion !== undefined) this.#fail(assertion);
  };

  readonly #receive = (): void => {
    if (this.isClosed || this.#isHalted) return;
    const reader = this.#reader;
    const kind = reader.uint();
    const id = reader.uint();
    const name = reader.symbol(this.#receivedNames);
    if (kind === REQUEST) {
      const service = this.#options.services.get(name);
      if (service === undefined) return void this.#send(NOT_SERVED, id, name, undefined, undefined);
      const state = this.#stateOf(service.method);
      reader.symbols = state.received;
      service.handle(service.method.request.read(reader), new PendingReply(this, id, state));
    } else if (kind === RESPONSE) {
      const state = this.#methods.get(name) ?? reader.fail("its method was never called");
      reader.symbols = state.received;
      const response = state.method.response.read(reader);
      this.#take(id)?.resolve(response);
    } else if (kind === NOT_SERVED) {
      const error = new NotServedError(this.#peer, name);
      // A reset is the only way to tell the sender of a one-way message.
      if (id === 0) this.close(error);
      else this.#take(id)?.reject(error);
    } else {
      this.#take(id)?.reject(
        new FailedResponseError(`${this.#peer} could not handle ${name}`),
      );
    }
  };

  #tick(): void {
    const { clock, timeoutMs } = this.#options;
    const tickMs = timeoutMs / TICKS_PER_TIMEOUT;
    this.#cancelTick = clock.setTimer(tickMs, () => this.#tick());
    this.#quietTicks++;
    const { writtenSlices } = this.#outbox;
    if (writtenSlices > this.#slicesAtLastTick) this.#graceTicks = LARGE_GRACE_TICKS;
    this.#slicesAtLastTick = writtenSlices;
    const timeoutTicks = --this.#graceTicks > 0 ? TICKS_PER_LARGE_TIMEOUT : TICKS_PER_TIMEOUT;
    const overdueTicks = this.#tickIds.push(this.#lastId) - timeoutTicks + 1;
    if (overdueTicks <= 0) return;
    const overdueId = this.#tickIds.splice(0, overdueTicks).at(-1)!;
    while (this.#pending.size > 0) {
      const id = this.#oldestId;
      if (id > overdueId) return;
      const error = this.#error(`did not respond within ${timeoutMs} ms`);
      // Later calls must not wait behind a stream whose other end has vanished.
      if (this.#quietTicks >= TICKS_PER_TIMEOUT) return this.close(error);
      this.#take(id)!.reject(error);
    }
    if (this.#quietTicks * tickMs > Math.max(IDLE_MS, timeoutMs) && !this.isPinned) this.close();
  }

  #stateOf(method: Method<unknown, unknown>): MethodState {
    let state = this.#methods.get(method.name);
    if (state === undefined) {
      this.#methods.set(method.name, state = { method, sent: new Map(), received: [] });
    }
    return state;
  }

  get #oldestId(): number {
    return this.#lastId - this.#pending.size + 1;
  }

  #take(id: number): Callback<unknown> | undefined {
    const pending = this.#pending;
    const callback = pending.at(id - this.#oldestId);
    if (callback !== undefined) pending.set(id - this.#oldestId, undefined);
    while (pending.size > 0 && pending.at(0) === undefined) pending.shift();
    return callback;
  }

  #error(what: string): NoResponseError {
    return new NoResponseError(`${this.#peer} ${what}`);
  }
}

class PendingReply implements Reply<unknown> {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  readonly connection: Connection;
  readonly #id: number;
  readonly #state: MethodState;

  constructor(connection: Connection, id: number, state: MethodState) {
    this.connection = connection;
    this.#id = id;
    this.#state = state;
  }

  resolve(value: unknown): void {
    this.connection.respond(RESPONSE, this.#id, this.#state, value);
  }

  reject(): void {
    this.connection.respond(FAILED, this.#id, this.#state, undefined);
  }
}
