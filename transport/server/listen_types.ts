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
   *
   * @default {Infinity}
   */
  readonly idleTimeoutMs?: number;
  /**
   * Responds with 413 to a larger request body. Paths below `/api/v1/ckit/transport/` are exempt, as `routes()` has its own limits.
   *
   * @default {Infinity}
   */
  readonly maxBodyBytes?: number;
  /**
   * On Bun, the handlers and settings of your own WebSockets, as for `Bun.serve`: for example, `websocket` of `hono/bun`.
   * Not with `tls` there. Deno and Node need no option, and ignore it.
   *
   * @default {undefined} on Bun, `server.upgrade()` throws
   */
  readonly websocket?: object | undefined;
  /** Closes the server when aborted. */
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
  /** Stops listening and disconnects every client. Idempotent. */
  close(): Promise<void>;
}
