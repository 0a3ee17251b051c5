/**
 * Links over `node:http2`.
 *
 * @module
 */
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { handshakeTimeout } from "../../kit/scheduling/system_timeouts.ts";
import { expecting, identityFault } from "../tls/server_identity.ts";
import { type Conn, UnreachableError } from "../transport.ts";
import {
  type Client,
  type Link,
  type LinkEvents,
  MAX_SKIPPED_BYTES,
  type PacketRequest,
  type RequestResult,
  SESSION_MEMORY_MB,
  type StreamConnOptions,
  type StreamRequest,
} from "./client.ts";
import { connectFailure, timeoutError } from "./connect_failure.ts";
import { NodeStreamConn } from "./node_stream_conn.ts";
import type { ClientTlsOptions, ResolvedHttp2Options, TlsCredentials } from "./options.ts";
import { CANCEL, CONTENT_TYPE, LINGER_MS, REFUSED_STREAM, TRUNCATED_FRAME } from "./protocol.ts";

/** Connects with `node:http2`. */
export class NodeClient implements Client {
  readonly #options: ResolvedHttp2Options;
  readonly #connecting = new Set<AbortController>();

  constructor(options: ResolvedHttp2Options) {
    this.#options = options;
  }

  connect(address: string, credentials: TlsCredentials | undefined): Promise<Link> {
    const { promise, resolve, reject } = Promise.withResolvers<Link>();
    const { tls, connectTimeoutMs } = this.#options;
    // Destroying the session would leave its socket connecting until the kernel's two-minute
    // timeout.
    const attempt = new AbortController();
    let h2: ClientHttp2Session;
    try {
      h2 = connect(`${tls === undefined ? "http" : "https"}://${address}`, {
        settings: { enablePush: false },
        maxSessionMemory: SESSION_MEMORY_MB,
        ...tlsOptions(tls, credentials),
        ...{ signal: attempt.signal }, // Passed to the socket, but missing from the types.
      });
    } catch (cause) {
      return Promise.reject(new UnreachableError(address, `Cannot dial ${address}`, { cause }));
    }
    this.#connecting.add(attempt);
    const { keepAlive } = this.#options;
    if (keepAlive !== undefined) h2.once("close", keepAlive.add(h2));
    const cancelTimer = handshakeTimeout(connectTimeoutMs, () => {
      reject(timeoutError(address, connectTimeoutMs));
      attempt.abort();
    });
    // Never removed: an error without a listener would crash the process.
    let failure: Promise<void> | undefined;
    h2.on("error", (cause) => {
      cancelTimer();
      if (!connected) failure ??= connectFailure(address, cause).then(reject);
    });
    const link = new NodeLink(h2, address);
    h2.once("close", () => {
      if (failure === undefined) {
        reject(new UnreachableError(address, `${address} closed the connection immediately`));
      }
    });
    let connected = false;
    h2.once("connect", () => {
      connected = true;
      resolve(link);
    });
    return promise.finally(() => {
      cancelTimer();
      this.#connecting.delete(attempt);
    });
  }

  close(): void {
    for (const attempt of this.#connecting) attempt.abort();
  }
}

class NodeLink implements Link {
  readonly lazy = false;
  readonly #h2: ClientHttp2Session;
  readonly #address: string;
  #hasResponded = false;
  #retired = false;
  #closed = false;
  #events: LinkEvents | undefined;

  constructor(h2: ClientHttp2Session, address: string) {
    this.#h2 = h2;
    this.#address = address;
    // Listen immediately: the first segment's events may fire before the connect promise's
    // continuation.
    h2.once("remoteSettings", () => {
      this.#hasResponded = true;
      this.#events?.onActivity();
    });
    h2.on("goaway", () => {
      this.#retired = true;
      this.#events?.onRetired();
    });
    h2.once("close", () => {
      this.#closed = true;
      this.#events?.onClosed();
    });
  }

  get ended(): boolean {
    return this.#h2.closed || this.#h2.destroyed;
  }

  get maxStreams(): number {
    return this.#h2.remoteSettings?.maxConcurrentStreams ?? Infinity;
  }

  listen(events: LinkEvents): void {
    this.#events = events;
    if (this.#hasResponded) events.onActivity();
    if (this.#retired) events.onRetired();
    if (this.#closed) queueMicrotask(events.onClosed);
  }

  post(path: string, body: Uint8Array): PacketRequest {
    const stream = this.#request(path);
    let status = 0;
    let skippedBytes = 0;
    const result = new Promise<RequestResult>((resolve) => {
      let cause: Error | undefined;
      stream.on("response", (headers) => {
        status = headers[":status"] ?? 0;
      });
      stream.on("data", (chunk: Uint8Array) => {
        skippedBytes += chunk.length;
        if (skippedBytes > MAX_SKIPPED_BYTES) stream.close(CANCEL);
      });
      stream.on("error", (error: Error) => cause = error); // "close" follows.
      stream.on("close", () => resolve(resultOf(stream, status, cause)));
    });
    stream.end(body);
    return { result, cancel: () => stream.close(CANCEL) };
  }

  call(path: string): StreamRequest {
    const stream = this.#request(path);
    const closed = new Promise<boolean>((resolve) => {
      stream.once("close", () => resolve((stream.rstCode ?? 0) !== 0));
    });
    const result = new Promise<RequestResult>((resolve) => {
      let cause: Error | undefined;
      stream.on("error", (error: Error) => cause = error);
      stream.once("close", () => resolve(resultOf(stream, 0, cause)));
      stream.once(
        "response",
        (headers) => resolve(resultOf(stream, headers[":status"] ?? 0, undefined)),
      );
    });
    return {
      result,
      closed,
      cancel: () => {
        stream.resume();
        stream.close(CANCEL);
      },
      conn: (options: StreamConnOptions): Conn =>
        new NodeStreamConn(stream, {
          remoteAddr: this.#address,
          lingerCode: CANCEL,
          lingerMs: LINGER_MS,
          abortBytes: TRUNCATED_FRAME,
          isClient: true,
          ...options,
        }),
    };
  }

  ping(): Promise<boolean> {
    return new Promise((resolve) => {
      try {
        this.#h2.ping((error: Error | null) => resolve(error === null));
      } catch {
        resolve(false);
      }
    });
  }

  close(): void {
    if (!this.ended) this.#h2.close();
  }

  destroy(): void {
    if (!this.#h2.destroyed) this.#h2.destroy();
  }

  #request(path: string): ClientHttp2Stream {
    return this.#h2.request(
      {
        ":method": "POST",
        // node:http2 on its own leaves out the brackets of IPv6.
        ":authority": this.#address,
        ":path": path,
        "content-type": CONTENT_TYPE,
      },
      { endStream: false },
    );
  }
}

function resultOf(stream: ClientHttp2Stream, status: number, cause: unknown): RequestResult {
  // Stream ids run out after a billion streams, but the session stays open.
  const isExhausted =
    (cause as { code?: unknown } | undefined)?.code === "ERR_HTTP2_OUT_OF_STREAMS";
  return {
    status,
    refused: status === 0 && (isExhausted || stream.rstCode === REFUSED_STREAM),
    cancelled: status === 0 && stream.rstCode === CANCEL,
    lost: isExhausted, // The session reports other failures itself.
    ...(cause !== undefined && { cause }),
  };
}

/** The options of `node:tls` for a client. */
export function tlsOptions(
  tls: ClientTlsOptions | undefined,
  credentials: TlsCredentials | undefined,
): Record<string, unknown> {
  if (tls === undefined) return {};
  const options: Record<string, unknown> = { rejectUnauthorized: tls.rejectUnauthorized ?? true };
  if (tls.serverName !== undefined) Object.assign(options, expecting(tls.serverName));
  else if (!("Bun" in globalThis)) options.checkServerIdentity = identityFault;
  if (credentials?.ca !== undefined) options.ca = credentials.ca;
  if (credentials?.cert !== undefined) options.cert = credentials.cert;
  if (credentials?.key !== undefined) options.key = credentials.key;
  return options;
}
