/**
 * Options of the HTTP/2 transport.
 *
 * @module
 */
import { CONNECT_TIMEOUT_MS } from "./connect_failure.ts";
import type { KeepAlive } from "../../kit/keep_alive.ts";
import { checkClientTls } from "../tls/credentials.ts";
import { assertKnown } from "../../kit/pure/options.ts";
import { assertRange } from "../../kit/pure/arguments.ts";

/** Keys and certificates as PEM text. Replace the object to renew them, never change it. */
export interface TlsCredentials {
  /**
   * Trusted CA certificates, PEM. Default: the runtime's, which clients on Deno always trust too.
   */
  readonly ca?: string;
  /** The local certificate chain, PEM. Required for servers, and for clients with mutual TLS. */
  readonly cert?: string;
  /** Private key of {@link cert}, PEM. */
  readonly key?: string;
}

/** TLS options for outbound connections. */
export interface ClientTlsOptions extends TlsCredentials {
  /**
   * Returns the current credentials, overriding `ca`, `cert` and `key`. It is called on every use
   * and must be cheap; see `certificateFiles()`. When credentials change, new sessions open and the
   * old ones drain and close.
   */
  readonly certificates?: () => TlsCredentials;
  /** The name to expect in every peer's certificate. Default: the dialled host, so certificates need IP addresses among their names. */
  readonly serverName?: string;
  /**
   * Whether to reject certificates that fail verification. On Deno, `false` selects `node:http2`,
   * where a peer's GOAWAY may crash the process (denoland/deno#36788).
   *
   * @default {true}
   */
  readonly rejectUnauthorized?: boolean;
}

/** Options of {@link http2}. All times in milliseconds, all sizes in bytes. */
export interface Http2Options {
  /** TLS towards peers. Default: cleartext HTTP/2 with prior knowledge, as ckit without TLS. */
  readonly tls?: ClientTlsOptions;
  /**
   * Timeout for opening a session, including TLS. For TLS on Deno, where the first request opens it,
   * see `transport/README.md`. Windows takes just over 2 s to report a refused connection.
   *
   * @default {2750}
   */
  readonly connectTimeoutMs?: number;
  /**
   * Timeout for one POST of packets on an open session. It is not retried.
   *
   * @default {5000}
   */
  readonly packetTimeoutMs?: number;
  /**
   * Timeout for the peer's SETTINGS frame after connecting and any TLS handshake. It is long
   * because the kernel accepts connections for a busy process, and reconnecting would only lengthen
   * its backlog. With TLS on Deno, the sum of {@link connectTimeoutMs} and {@link packetTimeoutMs}
   * applies instead.
   *
   * @default {30000}
   */
  readonly settingsTimeoutMs?: number;
  /**
   * Maximum queued packets across all addresses, at least 1. The oldest is dropped beyond it.
   *
   * @default {1000}
   */
  readonly maxQueuedPackets?: number;
  /**
   * Maximum queued bytes across all addresses. The oldest packets are dropped beyond it.
   *
   * @default {67108864}
   */
  readonly maxQueuedBytes?: number;
  /**
   * Maximum packets in one POST. Batching saves about 250 bytes per packet, and ckit's servers
   * accept any number. 1 matches ckit's client.
   *
   * @default {32}
   */
  readonly maxBatchPackets?: number;
  /**
   * Maximum packet bytes in one POST. A larger packet is sent alone.
   *
   * @default {65536}
   */
  readonly maxBatchBytes?: number;
  /**
   * Maximum size of an incoming packet. ckit's packets can slightly exceed 10 MiB.
   *
   * @default {33554432}
   */
  readonly maxPacketBytes?: number;
  /**
   * Maximum body size of a packet request, including frame headers.
   *
   * @default {67108864}
   */
  readonly maxBodyBytes?: number;
  /**
   * Maximum total size of the packet requests being received. Peers get 503 beyond it.
   *
   * @default {268435456}
   */
  readonly maxReceivingBytes?: number;
  /**
   * Maximum frame size on a connection. Larger writes are split.
   *
   * @default {67108864}
   */
  readonly maxFrameBytes?: number;
  /**
   * Maximum concurrent inbound connections. Peers get 503 beyond it.
   *
   * @default {256}
   */
  readonly maxConnections?: number;
  /** Called when a peer is refused because of `maxConnections`. @default {undefined} */
  readonly onConnectionLimit?: () => void;
  /**
   * Maximum concurrent inbound packet requests. Peers get 503 beyond it.
   *
   * @default {1024}
   */
  readonly maxRequests?: number;
  /**
   * A session that carried nothing for this long is closed. An idle cluster of n nodes uses a session about every n/2 probe intervals;
   * opening one costs about as much as two packets.
   *
   * @default {900000}
   */
  readonly idleTimeoutMs?: number;
  /**
   * Maximum sessions without a request, at least 1. The least recently used are closed beyond it.
   * A limit below the number of peers saves memory at both ends, and costs handshakes.
   *
   * @default {512}
   */
  readonly maxIdleSessions?: number;
  /**
   * Time without incoming data after which a session with open connections sends a PING. A POST
   * timeout triggers one immediately. Idle sessions are never pinged. This bounds the wait for a
   * blocked peer: a dead connection to a responsive one is replaced within seconds in any case.
   *
   * @default {60000}
   */
  readonly pingAfterMs?: number;
  /**
   * Timeout for a PING response, after which the session is destroyed.
   *
   * @default {5000}
   */
  readonly pingTimeoutMs?: number;
  /**
   * Initial backoff after a failed connection attempt, during which packets to that address are
   * dropped. It doubles with each failure up to {@link maxBackoffMs}. Dialling ignores it.
   *
   * @default {100}
   */
  readonly minBackoffMs?: number;
  /**
   * Maximum backoff.
   *
   * @default {1000}
   */
  readonly maxBackoffMs?: number;
  /**
   * Returns a request's major HTTP version, for servers where it cannot be inferred. Default:
   * `env.incoming.httpVersionMajor` under `@hono/node-server`, otherwise inferred from the headers
   * (see `docs/modules/transport.md`).
   */
  readonly httpVersion?: (request: Request, env: unknown) => number;
}

/** {@link Http2Options} with every default in place. */
export type ResolvedHttp2Options =
  & Required<Omit<Http2Options, "tls" | "httpVersion" | "onConnectionLimit">>
  & Pick<Http2Options, "tls" | "httpVersion" | "onConnectionLimit">
  & {
    readonly keepAlive?: KeepAlive;
    readonly usesTlsClient?: boolean;
    readonly serverClosed?: AbortSignal;
  };

/** The key of an internal option of `http2()`: the {@link KeepAlive} of the member that owns the transport. */
export const KEEP_ALIVE: unique symbol = Symbol("keepAlive");
/** The key of an internal option of `http2()`: a signal that ends accepted connections, and refuses new ones. */
export const SERVER_CLOSED: unique symbol = Symbol("serverClosed");

/** The key of an internal option of `http2()`: uses the client for TLS in cleartext, where tests can see its frames. */
export const TLS_CLIENT: unique symbol = Symbol("tlsClient");

const DEFAULTS = {
  connectTimeoutMs: CONNECT_TIMEOUT_MS,
  packetTimeoutMs: 5_000,
  settingsTimeoutMs: 30_000,
  maxQueuedPackets: 1_000,
  maxQueuedBytes: 64 * 1024 * 1024,
  maxBatchPackets: 32,
  maxBatchBytes: 64 * 1024,
  maxPacketBytes: 32 * 1024 * 1024,
  maxBodyBytes: 64 * 1024 * 1024,
  maxReceivingBytes: 256 * 1024 * 1024,
  maxFrameBytes: 64 * 1024 * 1024,
  maxConnections: 256,
  maxRequests: 1_024,
  idleTimeoutMs: 900_000,
  maxIdleSessions: 512,
  pingAfterMs: 60_000,
  pingTimeoutMs: 5_000,
  minBackoffMs: 100,
  maxBackoffMs: 1_000,
} as const;

/**
 * Fills in the defaults.
 *
 * @throws {RangeError} When a number is not positive, or a count is not an integer.
 * @throws {TypeError} When an option is unknown, or a key or certificate is invalid.
 */
export function resolveHttp2Options(options: Http2Options): ResolvedHttp2Options {
  assertKnown("create a transport", options, [
    ...Object.keys(DEFAULTS),
    "tls",
    "httpVersion",
    "onConnectionLimit",
  ]);
  const resolved: Record<string, unknown> = {};
  for (const [name, byDefault] of Object.entries(DEFAULTS)) {
    const value = options[name as keyof typeof DEFAULTS] ?? byDefault;
    const type = name.startsWith("max") ? "integer" : undefined;
    assertRange("create a transport", name, value, { type, above: 0 });
    resolved[name] = value;
  }
  if (options.tls !== undefined) {
    checkClientTls(options.tls);
    resolved.tls = options.tls;
  }
  if (options.httpVersion !== undefined) resolved.httpVersion = options.httpVersion;
  if (options.onConnectionLimit !== undefined) {
    resolved.onConnectionLimit = options.onConnectionLimit;
  }
  return Object.freeze(resolved) as unknown as ResolvedHttp2Options;
}
