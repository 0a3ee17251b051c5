/**
 * ckit's transport: packets and connections over HTTP/2, beside the user's own routes on one port.
 *
 * @module
 */
import { nativeRoutes } from "./server/native_routes.ts";
import type { Hono as App } from "hono";
import { assertSupportedRuntime } from "../kit/runtime_version.ts";
import { type Counters, counters } from "./_counters.ts";
import { type DialScope, OutboundConns } from "./conn/outbound_conns.ts";
import { framed } from "./conn/framed.ts";
import { Negotiator } from "./http1/negotiator.ts";
import { Acceptor } from "./http2/acceptor.ts";
import { rejectionHint } from "./tls/certificate_fault.ts";
import type { StreamRequest } from "./http2/client.ts";
import {
  type Http2Options,
  KEEP_ALIVE,
  type ResolvedHttp2Options,
  resolveHttp2Options,
  SERVER_CLOSED,
  TLS_CLIENT,
} from "./http2/options.ts";
import { PacketSender } from "./http2/packet_sender.ts";
import { STREAM_PATH } from "./http2/protocol.ts";
import { statusFailure, timeoutError, VersionError } from "./http2/connect_failure.ts";
import { reasonOf } from "./http2/reason.ts";
import type { Session } from "./http2/session.ts";
import { SessionPool } from "./http2/session_pool.ts";
import type { LivenessMonitor } from "./liveness/monitor.ts";
import { socketMonitor } from "./liveness/socket_monitor.ts";
import {
  type Conn,
  ConnResetError,
  type DialOptions,
  type SendOptions,
  type Transport,
  type TransportHandlers,
  type TransportStats,
  UnreachableError,
} from "./transport.ts";
import { ROUTE_GUARD, RouteGuard } from "./secure/route_guard.ts";
import { loadClient } from "./http2/client_for.ts";

/** Hono's application, as `app.route()` takes it. */
export type Hono = App;
export type { ClientTlsOptions, Http2Options, TlsCredentials } from "./http2/options.ts";

/** A {@link Transport} to mount on the user's own server. */
export interface Http2Transport extends Transport {
  /** The endpoints, absolute paths below `/api/v1/ckit/transport/`: mount with `app.route("/", transport.routes())`. */
  routes(): Hono;
  /**
   * The routes as a Fetch handler. Pass on the server's second argument, which provides the HTTP
   * version and remote address.
   */
  fetch(request: Request, env?: unknown): Promise<Response>;
}

/**
 * Creates the HTTP/2 transport, with a session to each peer for outgoing traffic and Hono routes
 * for incoming traffic. It falls back to HTTP/1.1 for servers without HTTP/2.
 *
 * It opens no port: mount {@link Http2Transport.routes} on a server and call `serve()`. Packets to
 * an unresponsive peer are dropped and counted in {@link TransportStats}.
 *
 * @example Usage
 * ```ts
 * import { http2, listen } from "@ck/cluster/transport";
 * import { assertEquals } from "@std/assert";
 *
 * const a = http2();
 * const b = http2();
 * const received = Promise.withResolvers<Uint8Array>();
 * b.serve({ packet: (bytes) => received.resolve(bytes), connection: (conn) => conn.abort() });
 * const listener = await listen({ fetch: b.fetch });
 *
 * a.send(listener.addr, Uint8Array.of(1, 2, 3));
 * assertEquals(await received.promise, Uint8Array.of(1, 2, 3));
 *
 * await a.close();
 * await b.close();
 * await listener.close();
 * ```
 *
 * @throws {RangeError} When an option is out of range.
 * @throws {TypeError} When an option is unknown, or a key or certificate is invalid.
 * @throws {Error} On a runtime that is too old.
 */
export function http2(options: Http2Options = {}): Http2Transport {
  assertSupportedRuntime("create a transport");
  return new Http2({
    ...resolveHttp2Options(options),
    keepAlive: Reflect.get(options, KEEP_ALIVE),
    serverClosed: Reflect.get(options, SERVER_CLOSED),
    usesTlsClient: Reflect.get(options, TLS_CLIENT),
  });
}

/** A stream whose status 200 has arrived. */
interface Opened {
  readonly session: Session;
  readonly request: StreamRequest;
}

class Http2 implements Http2Transport {
  readonly #options: ResolvedHttp2Options;
  readonly #counters: Counters = counters();
  readonly #liveness: LivenessMonitor;
  readonly #pool: SessionPool;
  readonly #negotiator: Negotiator;
  readonly #sender: PacketSender;
  readonly #acceptor: Acceptor;
  readonly #dialled: OutboundConns;
  readonly [ROUTE_GUARD]: RouteGuard;
  #served = false;
  #closed = false;
  readonly fetch: (request: Request, env?: unknown) => Promise<Response>;

  constructor(options: ResolvedHttp2Options) {
    const counters = this.#counters;
    this.#options = options;
    this.#dialled = new OutboundConns(options.keepAlive);
    const liveness = this.#liveness = socketMonitor(options.tls);
    this.#pool = new SessionPool(options, liveness);
    const negotiator = this.#negotiator = new Negotiator(
      options,
      counters,
      liveness,
      { dial: this.#open.bind(this), responds: (to) => this.#pool.responds(to) },
    );
    this.#sender = new PacketSender({ pool: this.#pool, negotiator, counters, options });
    const guard = this[ROUTE_GUARD] = new RouteGuard(options.tls);
    this.#acceptor = new Acceptor({ counters, options, guard });
    const app = this.#acceptor.routes();
    this.fetch = async (request, env) => await app.fetch(request, env as object);
    options.serverClosed?.addEventListener("abort", () => this.#acceptor.close());
    // Streams of `fetch`, `Deno.serve` and `Bun.serve` have no unref(). Their users dial again.
    options.keepAlive?.add({
      unref: () => {
        const reason = new ConnResetError("The member is shutting down");
        this.#dialled.abortAll(reason);
        this.#acceptor.abortAll(reason);
      },
    });
  }

  get stats(): TransportStats {
    return Object.freeze({ ...this.#counters, queuedPackets: this.#sender.queued });
  }

  routes(): Hono {
    return nativeRoutes(this.#acceptor.routes());
  }

  serve(handlers: TransportHandlers): void {
    if (this.#served) throw new Error("Cannot serve as this transport is already serving");
    if (this.#closed) throw new Error("Cannot serve as this transport is closed");
    this.#served = true;
    this.#acceptor.open(handlers);
    // Replies to peers need the client. After a failure, the first dial tries again.
    loadClient(this.#options).catch(() => {});
  }

  send(to: string, packet: Uint8Array, options?: SendOptions): void {
    this.#sender.send(to, packet, options?.replaces);
  }

  dial(to: string, options: DialOptions = {}): Promise<Conn> {
    const prefersHttp1 = options.lowLatency === true || options.longLived === true;
    return this.#dialled.dial(
      to,
      options,
      (scope) => this.#negotiator.dial(to, scope, prefersHttp1),
    );
  }

  async #open(to: string, scope: DialScope, cancel: AbortSignal): Promise<Conn> {
    let opened = await this.#request(to, cancel);
    // The session was closing (GOAWAY) and the request was not processed, so a retry is safe.
    if (opened === "refused") opened = await this.#request(to, cancel);
    if (opened === "refused") throw new UnreachableError(to, `${to} accepts no more streams`);
    return this.#conn(opened, scope);
  }

  async #request(to: string, scope: AbortSignal): Promise<Opened | "refused"> {
    const session = await this.#pool.acquire(to, { signal: scope });
    let request: StreamRequest;
    try {
      request = session.call(STREAM_PATH);
    } catch (cause) {
      if (session.hasResponded) return "refused";
      throw new VersionError(to, `${to} closed the connection`, { cause });
    }
    const cancelled = Promise.withResolvers<never>();
    const abort = () => {
      cancelled.reject(scope.reason);
      request.cancel();
    };
    scope.addEventListener("abort", abort, { once: true });
    if (scope.aborted) abort();
    try {
      const { status, refused, unsent, connectError, cause } = await Promise.race([
        cancelled.promise,
        request.result,
      ]);
      if (status === 200) return { session, request };
      request.cancel();
      if (status > 0) throw statusFailure(to, status);
      if (refused && session.hasResponded || unsent) return "refused";
      if (connectError !== undefined) throw connectError;
      if (session.timedOutAfterMs !== undefined) throw timeoutError(to, session.timedOutAfterMs);
      const other = this.#options.tls === undefined
        ? "with TLS"
        : rejectionHint(session.credentials?.cert);
      const hint = session.hasResponded ? "" : `, as a server without HTTP does, or one ${other}`;
      const reason = cause === undefined ? "" : `: ${reasonOf(cause)}`;
      const message = `${to} reset the connection at once${hint}${reason}`;
      throw new (session.hasResponded ? UnreachableError : VersionError)(to, message, { cause });
    } finally {
      scope.removeEventListener("abort", abort);
    }
  }

  #conn({ session, request }: Opened, { signal, release }: DialScope): Conn {
    this.#counters.connectionsOpened++;
    this.#counters.openConnections++;
    session.connections++;
    const body = request.conn({
      onActivity: () => session.recordActivity(),
      onClosed: () => {
        session.connections--;
        this.#counters.openConnections--;
        signal.removeEventListener("abort", end);
        release();
      },
    });
    const end = () => body.abort(signal.reason);
    signal.addEventListener("abort", end, { once: true });
    if (signal.aborted) end();
    return framed(body, {
      maxFrameBytes: this.#options.maxFrameBytes,
      onSent: (bytes) => {
        session.recordWrite();
        this.#counters.connectionBytesSent += bytes;
      },
      onReceived: (bytes) => this.#counters.connectionBytesReceived += bytes,
    });
  }

  close(): Promise<void> {
    if (!this.#closed) {
      this.#closed = true;
      this.#sender.close();
      this.#acceptor.close();
      this.#dialled.close();
      this.#pool.close();
      this.#liveness.close();
      this.#negotiator.close();
    }
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
