import type { KeepAlive } from "../../kit/keep_alive.ts";
import type { DirectHandler } from "../direct/sniff.ts";
import type { TlsCredentials } from "../http2/options.ts";

/** TLS options for a server. */
export interface ServerTlsOptions extends TlsCredentials {
  /** Returns the current credentials for each new connection, overriding `ca`, `cert` and `key`. */
  readonly certificates?: () => TlsCredentials;
  /**
   * Whether clients must present a certificate signed by {@link TlsCredentials.ca} (mutual TLS).
   * Leaving it unset beside a `ca` logs a warning.
   *
   * @default {false}
   */
  readonly requestClientCert?: boolean;
  /**
   * Called for each failed handshake (a missing or untrusted certificate, or a client without TLS),
   * and when renewed {@link certificates} are invalid. The server continues with its previous
   * certificates.
   */
  readonly onHandshakeFailed?: (error: Error) => void;
}

/** Options of {@link listen}. */
export interface ListenOptions {
  /**
   * Handles requests. `env` is the second argument of the runtime's server; pass it on to Hono.
   * Errors are logged, and the client gets an empty 500 (504 for a `TimeoutError`).
   */
  readonly fetch: (request: Request, env?: unknown) => Response | Promise<Response>;
  /**
   * Address to listen on; `0.0.0.0` or `::` to be reached from other machines.
   *
   * @default {"127.0.0.1"}
   */
  readonly hostname?: string;
  /**
   * Port; 0 picks a free one.
   *
   * @default {0}
   */
  readonly port?: number;
  /** TLS, HTTP/2 and HTTP/1.1 by ALPN. Default: cleartext, HTTP/2 with prior knowledge and HTTP/1.1. */
  readonly tls?: ServerTlsOptions;
  /**
   * Closes an HTTP/1 connection whose request headers stay incomplete for this long: 1 to 240,000, or `Infinity`. Deno and Bun time only a
   * connection's first request. On Deno without TLS there is no default, and a value adds a slower relay.
   *
   * @default {15000}
   */
  readonly headersTimeoutMs?: number;
  /**
   * Closes a connection that carries no bytes for this long, also during a request: 1 to 240,000, or `Infinity`. On Deno it adds a slower relay.
   * Keep it above the time for which your load balancer reuses a connection.
   *
   * @default {undefined} a connection lasts at least 120 s between requests, and a quiet response has no limit
   */
  readonly idleTimeoutMs?: number;
  /**
   * Responds with 413 to a larger request body. Paths below `/api/v1/ckit/transport/` are exempt, as `routes()` has its own limits.
   *
   * @default {Infinity}
   */
  readonly maxBodyBytes?: number;
  /**
   * On Bun, the handlers and settings of your own WebSockets, as for `Bun.serve`: for example, `websocket` of `@hono/bun`.
   * Not with `tls` there. Deno and Node need no option, and ignore it.
   *
   * @default {undefined} on Bun, `server.upgrade()` throws
   */
  readonly websocket?: object | undefined;
  /** Closes the server when aborted. */
  readonly signal?: AbortSignal;
}

/** {@link ListenOptions} with an address to listen on. */
export type BindOptions = ListenOptions & { readonly hostname: string };

/** What a server knows of a graceful shutdown, beyond the events that it reports to `Requests`. */
export interface DrainState {
  /** Whether responses are still on their way that the server cannot report one by one. */
  readonly isWriting: boolean;
  /** Whether the port and all connections are closed. */
  readonly isClosed: boolean;
}

/** The means to end one request without affecting another. */
export interface RequestControl {
  /** Aborts the signal of a GET. */
  abort(request: Request): void;
  /** Gives up a response that is still unsent, and drops it where the runtime can. */
  cut(request: Request, env: unknown): void;
}

/** The runtime's server behind a {@link Listener}. */
export interface RuntimeServer extends RequestControl {
  readonly hostname: string;
  readonly port: number;
  /** Closes the port and idle connections. A shutdown calls it repeatedly. */
  drain(elapsedMs: number): DrainState;
  /** Closes the port and all connections. It is called once. */
  close(): Promise<void>;
}

/** The relay in front of a runtime's server. It hides the GOAWAY frames of clients from that server. */
export interface Relay {
  /** Reports that a response was given up before it was written. */
  abandon(request: Request): void;
  /** Drops the connection of a WebSocket, by the request that opened it. */
  drop(request: Request): void;
}

/** Options of {@link Listener.shutdown}. */
export interface ShutdownOptions {
  /**
   * The time after which running requests are cut off: 0 or more, or `Infinity`.
   *
   * @default {25000}
   */
  readonly timeoutMs?: number;
  /** Cuts the running requests off when aborted. The call still resolves. */
  readonly signal?: AbortSignal;
}

/** Marks a listener as a members' port, which workers of `node:cluster` never share. */
export interface MemberPort {
  readonly onDirect: DirectHandler;
  /** Receives the server and its sockets. */
  readonly keepAlive: KeepAlive;
}

/** A server that listens. */
export interface Listener extends AsyncDisposable {
  /**
   * The bound IP address and port, IPv6 in brackets. Usable as `advertiseAddr` unless it is a
   * wildcard.
   */
  readonly addr: string;
  /** The bound port, which the system chooses if 0 was requested. */
  readonly port: number;
  /**
   * Stops listening, closes idle connections, and resolves once the running requests have ended.
   * A request runs until its handler has settled, and its response is written or its client has gone.
   * WebSockets are closed with the code 1001, and cut after 4 s. Event streams that answer a GET are
   * ended after 3 s, which their handlers see as a disconnect. Every other response may take until
   * the timeout. Of several calls, the earliest deadline holds.
   *
   * Without a relay, Deno's port stays open while uploads or HTTP/2 requests are running.
   *
   * @example Usage
   * ```ts
   * import { listen } from "@ck/cluster/transport";
   * import { assertEquals } from "@std/assert";
   *
   * const arrived = Promise.withResolvers<void>();
   * const listener = await listen({
   *   async fetch() {
   *     arrived.resolve();
   *     await new Promise((resolve) => setTimeout(resolve, 50));
   *     return new Response("paid");
   *   },
   * });
   * const order = fetch(`http://${listener.addr}/`).then((response) => response.text());
   * await arrived.promise;
   * await listener.shutdown({ timeoutMs: 10_000 });
   * assertEquals(await order, "paid");
   * ```
   *
   * @throws {TypeError | RangeError} When an option is unknown or invalid. The listener stays open.
   */
  shutdown(options?: ShutdownOptions): Promise<void>;
  /** Stops listening and disconnects every client. Idempotent. */
  close(): Promise<void>;
}
