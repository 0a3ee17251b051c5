import { systemClock } from "../../kit/clock.ts";
import { hasSlowTurns } from "../../kit/scheduling/next_turn.ts";
import { timeout } from "../../kit/scheduling/system_timeouts.ts";
import { connectorFor } from "../conn/connector.ts";
import { nativeSocket } from "../conn/light_socket.ts";
import type { Counters } from "../_counters.ts";
import type { DialScope } from "../conn/outbound_conns.ts";
import { statusFailure, timeoutError } from "../http2/connect_failure.ts";
import type { ResolvedHttp2Options } from "../http2/options.ts";
import { type LivenessMonitor, StalledError } from "../liveness/monitor.ts";
import { type Conn, UnreachableError } from "../transport.ts";
import {
  BODY_CONSUMED,
  BODY_TYPE,
  HEARTBEAT_MS,
  HOLD_HEADER,
  ID_HEADER,
  OPEN_PATH,
  PACKETS_PATH,
  SHORT_HOLD_MS,
} from "./protocol.ts";
import { trimOldest } from "../../kit/pure/trim_oldest.ts";
import { Downloader } from "./downloader.ts";
import { RecordConn } from "./record_conn.ts";
import { SocketPool } from "./socket_pool.ts";
import { Uploader, type UploaderOptions } from "./uploader.ts";

const MAX_PEERS = 4_096;
/** After a peer has consumed a body, dials fail for this long, so that logs and health name the cause. */
const CONSUMED_MS = 10_000;

/** Sends packets and opens connections over HTTP/1.1. */
export class Http1Client {
  readonly #options: ResolvedHttp2Options;
  readonly #counters: Counters;
  readonly #pool: SocketPool;
  readonly #consumedUntilMs = new Map<string, number>();

  static async create(
    options: ResolvedHttp2Options,
    counters: Counters,
    liveness: LivenessMonitor,
  ): Promise<Http1Client> {
    const connect = await connectorFor(options.tls);
    // On Deno, a read by `node:net` also costs the next poll of all sockets.
    const pool = new SocketPool(
      options,
      (to, tls) => (options.tls === undefined && nativeSocket(to)) || connect(to, tls),
      liveness,
    );
    return new Http1Client(options, counters, pool);
  }

  constructor(options: ResolvedHttp2Options, counters: Counters, pool: SocketPool) {
    this.#options = options;
    this.#counters = counters;
    this.#pool = pool;
  }

  /** Posts framed packets. Resolves to the status, or to 0 if there is none. */
  send(to: string, body: Uint8Array): Promise<number> {
    return new Promise<number>((resolve) =>
      this.#pool.post(to, {
        path: PACKETS_PATH,
        contentType: BODY_TYPE,
        chunks: [body],
        length: body.length,
        timeoutMs: this.#options.packetTimeoutMs,
        end: (outcome) => resolve(typeof outcome === "number" ? outcome : 0),
      })
    ).catch(() => 0);
  }

  /** Rejects with an `UnreachableError`, or with another error if the peer may lack HTTP/1.1. */
  dial(to: string, { signal, release }: DialScope): Promise<Conn> {
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      if (performance.now() < (this.#consumedUntilMs.get(to) ?? 0)) {
        throw statusFailure(to, BODY_CONSUMED);
      }
      const { pingAfterMs, pingTimeoutMs, settingsTimeoutMs } = this.#options;
      const silenceMs = Math.max(pingAfterMs, HEARTBEAT_MS) + pingTimeoutMs;
      let conn: RecordConn | undefined;
      let downloader: Downloader | undefined;
      let timer: ReturnType<typeof setTimeout> | undefined;
      let hasReceived = true;
      const checkSilence = () => {
        if (!hasReceived) return conn!.disconnect(timeoutError(to, silenceMs));
        hasReceived = false;
        timer = timeout(silenceMs, checkSilence);
        timer.unref();
      };
      const stop = () => {
        signal.removeEventListener("abort", abort);
        clearTimeout(timer);
        response.cancel();
        downloader?.close();
      };
      const fail = (error: unknown) => (stop(), reject(error));
      const abort = () => conn === undefined ? fail(signal.reason) : conn.abort(signal.reason);
      const response = this.#pool.post(to, {
        path: OPEN_PATH,
        chunks: [],
        length: 0,
        timeoutMs: settingsTimeoutMs,
        head: ({ headers }) => {
          const id = headers.get(ID_HEADER);
          if (id === undefined) return fail(statusFailure(to, 200));
          conn = this.#conn(to, () => (stop(), release()), {
            id,
            maxHoldMs: Math.max(0, Number(headers.get(HOLD_HEADER))) || 0,
            expectAck: () => downloader!.expectAck(),
          });
          resolve(conn);
          downloader = new Downloader(response, {
            id,
            timeoutMs: silenceMs,
            post: (request) => this.#pool.post(to, request),
            onData: (bytes) => {
              hasReceived = true;
              conn!.receive(bytes);
            },
            onEnd: (cause) => conn!.disconnect(cause),
          });
          checkSilence();
        },
        body: (bytes) => downloader!.receive(bytes),
        end: (outcome) => {
          const cause = typeof outcome === "number" ? undefined : outcome;
          if (downloader !== undefined) downloader.end(outcome);
          // A stall says nothing about the peer's HTTP version.
          else if (cause instanceof StalledError) {
            fail(new UnreachableError(to, cause.message, { cause }));
          } else fail(cause ?? statusFailure(to, outcome as number));
        },
      });
      signal.addEventListener("abort", abort);
    });
  }

  close(): void {
    this.#pool.close();
  }

  #conn(
    to: string,
    onRelease: () => void,
    options: Pick<UploaderOptions, "id" | "maxHoldMs" | "expectAck">,
  ): RecordConn {
    const uploader = new Uploader({
      ...options,
      clock: systemClock(),
      pace: () => hasSlowTurns() ? "slow" : this.#pool.liveness.isLate ? "late" : "normal",
      timeoutMs: this.#options.pingAfterMs + this.#options.pingTimeoutMs,
      post: (request) =>
        this.#pool.post(to, {
          ...request,
          contentType: BODY_TYPE,
          end: (outcome) => {
            if (outcome !== BODY_CONSUMED) return request.end(outcome);
            trimOldest(this.#consumedUntilMs.set(to, performance.now() + CONSUMED_MS), MAX_PEERS);
            conn.disconnect(statusFailure(to, outcome));
          },
        }),
      onFailure: (cause) => conn.disconnect(cause),
    });
    const conn: RecordConn = new RecordConn(to, {
      send: (record) => uploader.send(record),
      afterSent: (callback) => uploader.afterSent(callback),
      flushed: () => uploader.flushed(),
      // New requests would compete with the renewals that get a member its longer lease.
      onReceived: () => void (hasSlowTurns(SHORT_HOLD_MS) && uploader.prepare()),
      onProgress: (probe) => uploader.onProgress(probe),
      release: () => (uploader.close(), onRelease()),
    }, this.#counters);
    this.#counters.connectionsOpened++;
    return conn;
  }
}
