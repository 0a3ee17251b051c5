/**
 * POST requests over kept-alive sockets. `fetch` cannot stream a body of a declared length on all
 * runtimes, repeats requests by itself, and on Deno leaves Nagle's algorithm on.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { handshakeTimeout, timeout } from "../../kit/scheduling/system_timeouts.ts";
import type { LightSocket } from "../conn/light_socket.ts";
import { connectFailure, timeoutError } from "../http2/connect_failure.ts";
import { sameCredentials } from "../tls/credentials.ts";
import type { ResolvedHttp2Options, TlsCredentials } from "../http2/options.ts";
import { CONTENT_TYPE } from "../http2/protocol.ts";
import type { LivenessMonitor } from "../liveness/monitor.ts";
import { UnreachableError } from "../transport.ts";
import { type ResponseHandlers, ResponseParser } from "./response_parser.ts";
import { currentCredentials } from "../tls/current_credentials.ts";

/** Below Node's 5 s keep-alive timeout, so that a request cannot race with the server's close. */
const MAX_IDLE_MS = 3_500;
const MAX_IDLE_SOCKETS = 16;
const NO_BYTES = /* @__PURE__ */ new Uint8Array();
/** A body beyond TCP's initial window takes several round trips on a socket that has sent little. */
export const BULK_BYTES: number = 16 * 1024;

/** A request. No callback is called before `post` has returned, or after `cancel`. */
export interface PostOptions extends Partial<ResponseHandlers> {
  readonly path: string;
  /** @default {ckit's} */
  readonly contentType?: string;
  /** Further header lines, each with its CRLF. */
  readonly headers?: string;
  /** Identifies a series of requests. After a large one, its socket is reserved for that series. */
  readonly owner?: string;
  /** Whether the series has lasted, which reserves its socket too. */
  readonly isSteady?: boolean;
  /** The beginning of the body. */
  readonly chunks: readonly Uint8Array[];
  readonly length: number;
  /** Timeout for the status and, unless `body` is given, for the whole response. */
  readonly timeoutMs: number;
  /** Called once: with the status, at once if that is not 200; or with the failure. */
  readonly end: (outcome: number | Error) => void;
}

/** A request in progress. */
export interface Post {
  /** Sends more of the body. */
  write(bytes: Uint8Array): void;
  /** Calls back once the socket has taken the body so far, and perhaps never if it fails. */
  afterSent(callback: () => void): void;
  /** Records that the peer has reported receiving a part of the body. */
  recordProgress(): void;
  /** Records that more of the response is due now, and not only with the next heartbeat. */
  expectData(): void;
  cancel(): void;
}

type Connector = (to: string, credentials: TlsCredentials | undefined) => LightSocket;

interface Pooled {
  readonly socket: LightSocket;
  readonly credentials: TlsCredentials | undefined;
  owner?: string | undefined;
  idleSinceMs: number;
  onData: (chunk: Uint8Array) => void;
  onClose: (error: Error) => void;
}

/** A pool of keep-alive sockets per address. */
export class SocketPool {
  readonly #options: ResolvedHttp2Options;
  readonly #connect: Connector;
  readonly liveness: LivenessMonitor;
  readonly #open = new Set<LightSocket>();
  readonly #idle = new Map<string, Pooled[]>();
  #sweeper: ReturnType<typeof setTimeout> | undefined;
  #isClosed = false;

  constructor(options: ResolvedHttp2Options, connect: Connector, liveness: LivenessMonitor) {
    this.liveness = liveness;
    this.#options = options;
    this.#connect = connect;
  }

  /** @throws {UnreachableError} When the address is malformed, or the pool is closed. */
  post(to: string, request: PostOptions): Post {
    const { path, contentType = CONTENT_TYPE, headers = "", chunks, length, timeoutMs, owner } =
      request;
    const pooled = this.#take(to, owner);
    if (length > BULK_BYTES || request.isSteady) pooled.owner = owner;
    const { socket } = pooled;
    let unsentBytes = chunks.reduce((rest, chunk) => rest - chunk.length, length);
    let isOver = false, isKeptAlive = false;
    const finish = (outcome?: number | Error) => {
      if (isOver) return;
      isOver = true;
      clearTimeout(timer);
      watch.stop();
      untrack?.();
      if (outcome === 200 && isKeptAlive && unsentBytes === 0) this.#giveBack(to, pooled);
      else socket.destroy();
      if (outcome !== undefined) request.end(outcome);
    };
    // There is no ping: a request is due a response, and a streamed response has heartbeats.
    const watch = this.liveness.watch(to, {
      replace: (error) => {
        for (const idle of this.#idle.get(to)?.splice(0) ?? []) idle.socket.destroy();
        finish(error);
      },
    });
    watch.sent();
    const timer = timeout(timeoutMs, () => finish(timeoutError(to, timeoutMs)));
    timer.unref();
    socket.ref();
    const untrack = this.#options.keepAlive?.add(socket);
    const parser = new ResponseParser({
      head: (head) => {
        if (head.status !== 200) return finish(head.status);
        isKeptAlive = head.headers.get("connection")?.toLowerCase() !== "close";
        if (request.body !== undefined) clearTimeout(timer);
        if (!isOver) request.head?.(head);
      },
      body: (bytes) => void (isOver || request.body?.(bytes)),
    });
    pooled.onClose = finish;
    pooled.onData = (chunk) => {
      watch.received();
      try {
        parser.push(chunk);
      } catch (error) {
        return finish(error as Error);
      }
      if (parser.isDone) finish(200);
    };
    const head = `POST ${path} HTTP/1.1\r\nhost: ${to}\r\ncontent-type: ${contentType}\r\n` +
      `content-length: ${length}\r\n${headers}\r\n`;
    socket.write(Buffer.concat([Buffer.from(head), ...chunks]));
    return {
      write(bytes) {
        unsentBytes -= bytes.length;
        if (!isOver) socket.write(bytes);
      },
      afterSent: (callback) => void socket.write(NO_BYTES, () => callback()),
      recordProgress: () => (watch.received(), watch.sent()),
      expectData: () => watch.sent(),
      cancel: () => finish(),
    };
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#sweeper);
    for (const socket of this.#open) socket.destroy();
  }

  #take(to: string, owner: string | undefined): Pooled {
    if (this.#isClosed) throw new UnreachableError(to, "The transport is closed");
    const credentials = currentCredentials(this.#options.tls);
    const idle = this.#idle.get(to) ?? [];
    for (let pooled; (pooled = takeLast(idle, owner) ?? takeLast(idle, undefined)) !== undefined;) {
      if (isFresh(pooled) && sameCredentials(pooled.credentials, credentials)) return pooled;
      pooled.socket.destroy();
    }
    return this.#dial(to, credentials);
  }

  #dial(to: string, credentials: TlsCredentials | undefined): Pooled {
    const { connectTimeoutMs, tls } = this.#options;
    const socket = this.#connect(to, credentials);
    const pooled: Pooled = { socket, credentials, idleSinceMs: 0, onData() {}, onClose() {} };
    const cancelTimer = handshakeTimeout(
      connectTimeoutMs,
      () => pooled.onClose(timeoutError(to, connectTimeoutMs)),
    );
    let isConnected = false;
    let cause: Error | undefined;
    this.#open.add(socket);
    socket.once(tls === undefined ? "connect" : "secureConnect", () => {
      isConnected = true;
      cancelTimer();
      socket.setNoDelay(true);
    });
    socket.on("data", (chunk: Uint8Array) => pooled.onData(chunk));
    socket.on("error", (error) => cause ??= error).on("end", () => socket.destroy());
    socket.on("close", async () => {
      cancelTimer();
      this.#open.delete(socket);
      cause ??= new Error("the socket was closed");
      pooled.onClose(isConnected ? cause : await connectFailure(to, cause));
    });
    return pooled;
  }

  #giveBack(to: string, pooled: Pooled): void {
    const idle = this.#idle.get(to) ?? [];
    pooled.idleSinceMs = performance.now();
    pooled.onData = pooled.onClose = () => pooled.socket.destroy();
    pooled.socket.unref();
    this.#idle.set(to, idle);
    if (idle.push(pooled) > MAX_IDLE_SOCKETS) idle.shift()!.socket.destroy();
    if (this.#sweeper === undefined) this.#sweep();
  }

  #sweep(): void {
    for (const [to, idle] of this.#idle) {
      while (idle.length > 0 && !isFresh(idle[0]!)) idle.shift()!.socket.destroy();
      if (idle.length === 0) this.#idle.delete(to);
    }
    this.#sweeper = this.#idle.size > 0 ? setTimeout(() => this.#sweep(), 1_000) : undefined;
    this.#sweeper?.unref();
  }
}

function takeLast(idle: Pooled[], owner: string | undefined): Pooled | undefined {
  const index = idle.findLastIndex((pooled) => pooled.owner === owner);
  return index < 0 ? undefined : idle.splice(index, 1)[0];
}

function isFresh({ socket, idleSinceMs }: Pooled): boolean {
  return socket.writable && performance.now() - idleSinceMs < MAX_IDLE_MS;
}
