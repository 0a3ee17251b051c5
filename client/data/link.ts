import {
  type ClientRequest,
  type ClientResponse,
  PING,
  REQUEST,
} from "../../cluster/clients/protocol.ts";
import { ClusterError } from "../../coordination/errors.ts";
import { systemClockOf } from "../../kit/clock.ts";
import { REAL_TIMERS } from "../../kit/real_timers.ts";
import { Connection } from "../../transport/rpc/connection.ts";
import type { Method } from "../../transport/rpc/method.ts";
import type { Conn } from "../../transport/transport.ts";

const PING_INTERVAL_MS = 1_000;
/** Counted in intervals, so that a pause of this process is not held against the member. */
const MAX_SILENT_INTERVALS = 5;
const SLICE_BYTES = 1024 * 1024;

/** A stream to one member. It closes when the member stops responding, however long its calls take. */
export class Link {
  readonly #connection: Connection;
  #silentIntervals = 0;

  /** @param timeoutMs After twice this long, a call that was given up is forgotten. */
  constructor(conn: Conn, timeoutMs: number, onClose: () => void) {
    const watched = withProgress(conn, () => this.#silentIntervals = 0);
    this.#connection = new Connection(Promise.resolve(watched), conn.remoteAddr, {
      clock: systemClockOf(undefined, REAL_TIMERS),
      defer: (act) => queueMicrotask(act),
      timeoutMs: 2 * Math.max(timeoutMs, PING_INTERVAL_MS * MAX_SILENT_INTERVALS),
      services: new Map(),
      onError: () => {}, // the calls in flight get it
    });
    const timer = setInterval(() => this.#check(), PING_INTERVAL_MS);
    this.#connection.closeListeners.add(onClose).add(() => clearInterval(timer));
  }

  /** Resolves to the name of the member's cluster. */
  ping(): Promise<string> {
    return this.#call(PING, null);
  }

  /** @throws {ClusterError} `overloaded`, before anything is sent. */
  assertWritable(): void {
    if (!this.#connection.isBacklogged) return;
    const message =
      "Cannot send the call as too many are waiting: await some before you start more";
    throw new ClusterError("overloaded", message);
  }

  /** After a rejection the request may have been executed. */
  request(request: ClientRequest): Promise<ClientResponse> {
    return this.#call(REQUEST, request);
  }

  close(cause?: Error): void {
    this.#connection.close(cause);
  }

  #call<Req, Res>(method: Method<Req, Res>, request: Req): Promise<Res> {
    return new Promise<Res>((resolve, reject) =>
      this.#connection.call(method, request, { resolve, reject })
    );
  }

  #check(): void {
    if (++this.#silentIntervals <= MAX_SILENT_INTERVALS) this.ping().catch(() => {});
    else this.close(new Error(`it sent nothing for ${MAX_SILENT_INTERVALS * PING_INTERVAL_MS} ms`));
  }
}

/** Reports signs of the peer's life. Pings are none while they wait behind a large message, in either direction. */
function withProgress(conn: Conn, onProgress: () => void): Conn {
  const writeSlices = async (bytes: Uint8Array) => {
    for (let at = 0; at < bytes.length; at += SLICE_BYTES) {
      await conn.write(bytes.subarray(at, at + SLICE_BYTES));
      onProgress();
    }
  };
  return {
    remoteAddr: conn.remoteAddr,
    read: () => conn.read().then((chunk) => (onProgress(), chunk)),
    write: (bytes) => bytes.length > SLICE_BYTES ? writeSlices(bytes) : conn.write(bytes),
    setReadDeadline: (afterMs) => conn.setReadDeadline(afterMs),
    close: () => conn.close(),
    abort: (reason) => conn.abort(reason),
    [Symbol.asyncDispose]: () => conn[Symbol.asyncDispose](),
  };
}
