/**
 * Links over Deno's `fetch`. Each has an HTTP/2-only `Deno.HttpClient` with one connection.
 *
 * On Deno, a peer's GOAWAY corrupts memory in `node:http2` and crashes the process
 * (denoland/deno#36788). `fetch` does not expose SETTINGS, GOAWAY or PING, but it reconnects after
 * a GOAWAY, and a small request replaces PING.
 *
 * @module
 */
import { type Conn, UnreachableError } from "../transport.ts";
import {
  type Client,
  type Link,
  type LinkEvents,
  MAX_SKIPPED_BYTES,
  type PacketRequest,
  type RequestResult,
  type StreamConnOptions,
  type StreamRequest,
} from "./client.ts";
import { type DenoRuntime, type HttpClient, proxied } from "./deno_proxy.ts";
import { connectFailure } from "./connect_failure.ts";
import { importedFetch } from "./deno_fetch.ts";
import { FetchConn } from "./fetch_conn.ts";
import type { ResolvedHttp2Options, TlsCredentials } from "./options.ts";
import { ACK_HEADER, CONTENT_TYPE, LINGER_MS, PING_PATH, TRUNCATED_FRAME } from "./protocol.ts";
import { type Tunnel, tunnel } from "./tunnel.ts";

/**
 * `fetch` hides the peer's limit, so stay below the minimum of 100 that RFC 9113 §6.5.2 recommends.
 */
const MAX_STREAMS = 96;

/**
 * Ports above 1023 that `fetch` blocks (https://fetch.spec.whatwg.org/#port-blocking). All lower
 * ports except 80 and 443 are treated as blocked.
 */
const BLOCKED_PORTS: ReadonlySet<number> = new Set(
  [1719, 1720, 1723, 2049, 3659, 4045, 4190, 5060, 5061, 6000, 6566]
    .concat([6665, 6666, 6667, 6668, 6669, 6679, 6697, 10080]),
);

/**
 * h2's messages for REFUSED_STREAM, a stream beyond a graceful GOAWAY's last id, and an unsent
 * stream.
 */
const REFUSED =
  /refused stream|connection error received: not a result of an error|operation was canceled/;

/** hyper's message for requests that waited on another request's connection attempt. */
const CONNECT_CANCELLED = "request was canceled";

/** Overrides the default headers of `fetch` with the shortest possible values. */
const HEADERS = {
  "accept": "",
  "accept-encoding": "identity",
  "accept-language": "",
  "user-agent": "",
  "content-type": CONTENT_TYPE,
};

/** Creates lazy links, which connect on their first request. */
export class FetchClient implements Client {
  readonly #options: ResolvedHttp2Options;

  constructor(options: ResolvedHttp2Options) {
    this.#options = options;
  }

  async connect(address: string, credentials: TlsCredentials | undefined): Promise<Link> {
    const target = targetOf(address);
    if (target === undefined) throw new UnreachableError(address, `Cannot dial ${address}`);
    const { tls } = this.#options;
    const blocked = BLOCKED_PORTS.has(target.port) ||
      target.port < 1_024 && target.port !== 80 && target.port !== 443;
    const direct = !blocked && !proxied();
    let through: Tunnel | undefined;
    try {
      const options: Record<string, unknown> = {
        http1: false,
        http2: true,
        poolIdleTimeout: false,
      };
      if (tls !== undefined) {
        if (credentials?.ca !== undefined) options.caCerts = [credentials.ca];
        if (credentials?.cert !== undefined) options.cert = credentials.cert;
        if (credentials?.key !== undefined) options.key = credentials.key;
        if (tls.serverName !== undefined || !direct) {
          through = await tunnel(target);
          options.proxy = { url: through.url, basicAuth: through.basicAuth };
        }
      } else if (!direct) {
        options.proxy = { transport: "tcp", hostname: target.host, port: target.port };
      }
      // In a URL, an IPv6 address needs brackets.
      const host = tls?.serverName?.replace(/^[^[]*:.*/, "[$&]") ?? target.host;
      const port = blocked ? "" : `:${target.port}`;
      const { Deno } = globalThis as unknown as { Deno: DenoRuntime };
      return new FetchLink(Deno.createHttpClient(options), {
        address,
        origin: `${tls === undefined ? "http" : "https"}://${host}${port}`,
        through,
      });
    } catch (cause) {
      through?.close();
      throw new UnreachableError(address, `Cannot dial ${address}`, { cause });
    }
  }

  close(): void {}
}

interface FetchLinkOptions {
  readonly address: string;
  readonly origin: string;
  readonly through: Tunnel | undefined;
}

class FetchLink implements Link {
  readonly lazy = true;
  readonly maxStreams: number = MAX_STREAMS;
  readonly #client: HttpClient;
  readonly #options: FetchLinkOptions;
  readonly #open = new Set<AbortController>();
  /** The request that connects. If it fails, waiting requests see only a cancellation. */
  #first: { readonly stream: AbortController; readonly result: Promise<RequestResult> } | undefined;
  /** The connection error, kept for requests that are aborted when the link is destroyed. */
  #connectError: RequestResult["connectError"];
  #events: LinkEvents | undefined;
  #ended = false;
  #closed = false;

  constructor(client: HttpClient, options: FetchLinkOptions) {
    this.#client = client;
    this.#options = options;
  }

  get ended(): boolean {
    return this.#ended;
  }

  listen(events: LinkEvents): void {
    this.#events = events;
  }

  post(path: string, body: Uint8Array): PacketRequest {
    const stream = this.#begin();
    const exchange = async (): Promise<RequestResult> => {
      try {
        const response = await this.#fetch(path, { body: body as BodyInit, signal: stream.signal });
        await skip(response);
        return statusResult(response.status);
      } catch (cause) {
        return await this.#failureResult(cause, stream);
      } finally {
        this.#done(stream);
      }
    };
    return { result: this.#trackFirst(stream, exchange()), cancel: () => stream.abort() };
  }

  call(path: string): StreamRequest {
    const stream = this.#begin();
    const closed = Promise.withResolvers<boolean>();
    let callbacks: StreamConnOptions | undefined;
    let isReleased = false;
    const release = (reset: boolean) => {
      isReleased = true;
      this.#done(stream);
      closed.resolve(reset);
      callbacks?.onClosed();
    };
    const conn = new FetchConn(undefined, {
      remoteAddr: this.#options.address,
      lingerMs: LINGER_MS,
      abortBytes: TRUNCATED_FRAME,
      onActivity: () => callbacks?.onActivity(),
      onClosed: release,
      reset: () => stream.abort(),
    });
    let response: Response | undefined;
    const exchange = async (): Promise<RequestResult> => {
      try {
        response = await this.#fetch(path, {
          headers: { ...HEADERS, [ACK_HEADER]: "1" },
          body: conn.response,
          signal: stream.signal,
        });
        return statusResult(response.status);
      } catch (cause) {
        conn.abort();
        return await this.#failureResult(cause, stream);
      }
    };
    return {
      result: this.#trackFirst(stream, exchange()),
      closed: closed.promise,
      cancel: () => {
        stream.abort();
        response?.body?.cancel().catch(() => {});
        conn.abort();
      },
      conn: (options: StreamConnOptions): Conn => {
        if (isReleased) setTimeout(options.onClosed, 0); // Reset right after the status.
        else callbacks = options;
        conn.receive(response?.body ?? null);
        return conn;
      },
    };
  }

  async ping(): Promise<boolean> {
    if (this.#ended) return false;
    const stream = this.#begin();
    try {
      await skip(await this.#fetch(PING_PATH, { signal: stream.signal }));
      return true;
    } catch {
      return false;
    } finally {
      this.#done(stream);
    }
  }

  close(): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#client.close(); // Sends GOAWAY; open streams continue.
    this.#finishIfDrained();
  }

  destroy(): void {
    this.close();
    for (const stream of [...this.#open]) {
      stream.abort();
      this.#open.delete(stream);
    }
    this.#finishIfDrained();
  }

  #begin(): AbortController {
    if (this.#ended) throw new Error(`${this.#options.address} closed the connection`);
    const stream = new AbortController();
    this.#open.add(stream);
    return stream;
  }

  #done(stream: AbortController): void {
    this.#open.delete(stream);
    this.#finishIfDrained();
  }

  #finishIfDrained(): void {
    if (!this.#ended || this.#closed || this.#open.size > 0) return;
    this.#closed = true;
    this.#options.through?.close();
    queueMicrotask(() => this.#events?.onClosed());
  }

  async #fetch(path: string, init: RequestInit): Promise<Response> {
    const response = await importedFetch(this.#options.origin + path, {
      method: "POST",
      headers: HEADERS,
      redirect: "manual",
      client: this.#client,
      duplex: "half",
      ...init,
    } as RequestInit);
    this.#connectError = undefined;
    this.#events?.onActivity();
    return response;
  }

  #trackFirst(stream: AbortController, result: Promise<RequestResult>): Promise<RequestResult> {
    this.#first ??= { stream, result };
    return result;
  }

  async #failureResult(cause: unknown, stream: AbortController): Promise<RequestResult> {
    const cancelled = stream.signal.aborted;
    const reason = String((cause as Error).cause ?? "");
    // RST_STREAM and GOAWAY prove that the peer is alive.
    if (reason.includes("error received")) this.#events?.onActivity();
    const result = {
      status: 0,
      refused: REFUSED.test(reason),
      cancelled,
      // Only RST_STREAM leaves the connection usable.
      lost: !cancelled && !reason.includes("stream error"),
      cause,
    };
    if (cancelled && this.#connectError) return { ...result, connectError: this.#connectError };
    if (!reason.includes("client error (Connect)")) return result;
    const { address, through } = this.#options;
    if (
      reason.includes(CONNECT_CANCELLED) && this.#first !== undefined &&
      this.#first.stream !== stream
    ) {
      const { connectError } = await this.#first.result;
      return connectError === undefined ? { ...result, unsent: true } : { ...result, connectError };
    }
    this.#connectError = await connectFailure(address, through?.failure ?? cause);
    return { ...result, connectError: this.#connectError };
  }
}

function statusResult(status: number): RequestResult {
  return { status, refused: false, cancelled: false, lost: false };
}

/** Discards a body, and cancels it if it exceeds the limit. */
async function skip(response: Response): Promise<void> {
  if (response.body === null) return;
  const reader = response.body.getReader();
  let skippedBytes = 0;
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return;
      skippedBytes += value.length;
      if (skippedBytes > MAX_SKIPPED_BYTES) return await reader.cancel();
    }
  } catch {
    // Only the status matters.
  }
}

function targetOf(address: string) {
  const at = address.lastIndexOf(":");
  const host = address.slice(0, at);
  const port = Number(address.slice(at + 1));
  if (at < 1 || !Number.isInteger(port) || port < 1 || port > 65_535) return undefined;
  if (!URL.canParse(`http://${host}`) || /[/?#@\\\s]/.test(host)) return undefined;
  return { host, hostname: host.replace(/^\[|\]$/g, ""), port };
}
