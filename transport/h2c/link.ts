/**
 * One cleartext HTTP/2 connection to a server (RFC 9113).
 *
 * @module
 */
import type { KeepAlive } from "../../kit/keep_alive.ts";
import { joined } from "../../kit/pure/joined.ts";
import type { LightSocket } from "../conn/light_socket.ts";
import type { Link, LinkEvents, PacketRequest, StreamRequest } from "../http2/client.ts";
import { CANCEL, REFUSED_STREAM } from "../http2/protocol.ts";
import * as h2 from "./frames.ts";
import { encodeFrame, type Frame, MAX_UINT31, ProtocolError, uint32, uintAt } from "./frames.ts";
import { RequestEncoder, StatusDecoder } from "./hpack.ts";
import { DuplexStream, RECEIVE_WINDOW_BYTES, Stream, type StreamHost } from "./stream.ts";

const PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const NO_ERROR = 0;

// Settings (§6.5.2).
const HEADER_TABLE_SIZE = 1;
const ENABLE_PUSH = 2;
const MAX_CONCURRENT_STREAMS = 3;
const INITIAL_WINDOW_SIZE = 4;
const SETTING_BYTES = 6;
const DEFAULT_WINDOW_BYTES = 65_535;

/** The streams' windows bound memory, so that of the connection is never the limit. */
const CONNECTION_GRANT_BYTES = 2 ** 29;
/** The data in one write. Control frames and other streams wait for at most this much. */
const BATCH_BYTES = 128 * 1024;
/** Bounds the acknowledgements that wait for a peer that does not read. */
const MAX_PENDING_FRAMES = 16_384;
/** Leaves ids for the requests that are waiting when the link retires. */
const RETIRE_AT_ID = 2 ** 30;
/** `Deno.serve` reads a body of known length more cheaply, and peers mostly share a runtime. */
const SENDS_LENGTH = "Deno" in globalThis;

/** A link over a connected socket. It keeps the process alive only while it has requests. */
export class H2cLink implements Link, StreamHost {
  readonly lazy = false;
  readonly address: string;
  ended = false;
  /** Until the peer's settings arrive, the minimum that §6.5.2 recommends. */
  maxStreams = 100;
  nextId = 1;
  readonly #socket: LightSocket;
  readonly #keepAlive: KeepAlive | undefined;
  readonly #frames = new h2.FrameDecoder();
  readonly #statuses = new StatusDecoder();
  readonly #requests: RequestEncoder;
  /** In the order of their turns to send. */
  readonly #open = new Map<number, Stream>();
  /** Requests beyond the peer's stream limit. */
  readonly #waiting = new Set<Stream>();
  readonly #pings: ((isAlive: boolean) => void)[] = [];
  readonly #pending: Uint8Array[] = [new TextEncoder().encode(PREFACE)];
  #events: LinkEvents | undefined;
  #untrack: (() => void) | undefined;
  #windowBytes = DEFAULT_WINDOW_BYTES;
  #streamWindowBytes = DEFAULT_WINDOW_BYTES;
  #receivedBytes = 0;
  #hasSettings = false;
  #isFlushDue = false;
  #isClosing = false;
  #isDestroyed = false;

  constructor(socket: LightSocket, address: string, keepAlive?: KeepAlive) {
    this.address = address;
    this.#socket = socket;
    this.#keepAlive = keepAlive;
    this.#requests = new RequestEncoder(address);
    socket.on("data", (chunk: Uint8Array) => {
      try {
        this.#frames.push(chunk, (frame) => this.#receive(frame));
      } catch (error) {
        this.destroy(error);
      }
    });
    socket.on("error", (error) => this.destroy(error));
    socket.on("end", () => this.destroy()).on("close", () => this.destroy());
    socket.unref();
    const settings = [[ENABLE_PUSH, 0], [INITIAL_WINDOW_SIZE, RECEIVE_WINDOW_BYTES]] as const;
    this.#send(h2.SETTINGS, 0, 0, settings.flatMap(([id, value]) => [0, id, ...uint32(value)]));
    this.#send(h2.WINDOW_UPDATE, 0, 0, uint32(2 * CONNECTION_GRANT_BYTES));
  }

  listen(events: LinkEvents): void {
    this.#events = events;
    if (this.#hasSettings) events.onActivity();
    if (this.#isDestroyed) queueMicrotask(events.onClosed);
    else if (this.ended) events.onRetired();
  }

  post(path: string, body: Uint8Array): PacketRequest {
    const stream = new Stream(this, path);
    stream.enqueue(body);
    stream.sending = "ending";
    this.#add(stream);
    return { result: stream.result.promise, cancel: () => this.cancel(stream) };
  }

  call(path: string): StreamRequest {
    const stream = new DuplexStream(this, path);
    this.#add(stream);
    return {
      result: stream.result.promise,
      closed: stream.closed.promise,
      cancel: () => this.cancel(stream),
      conn: (options) => stream.conn(options),
    };
  }

  ping(): Promise<boolean> {
    if (this.#isDestroyed) return Promise.resolve(false);
    this.#send(h2.PING, 0, 0, new Uint8Array(8));
    return new Promise((resolve) => this.#pings.push(resolve));
  }

  close(): void {
    this.ended = this.#isClosing = true;
    this.wake();
  }

  destroy(cause?: unknown): void {
    if (this.#isDestroyed) return;
    this.ended = this.#isDestroyed = true;
    // The resets of streams that were just aborted.
    if (this.#pending.length > 0) this.#write();
    this.#socket.destroy();
    for (const stream of [...this.#waiting, ...this.#open.values()]) {
      this.#release(stream, undefined, cause);
    }
    for (const resolve of this.#pings.splice(0)) resolve(false);
    if (this.#events !== undefined) queueMicrotask(this.#events.onClosed);
  }

  wake(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    Promise.resolve().then(() => this.#flush());
  }

  grant(stream: Stream, bytes: number): void {
    this.#send(h2.WINDOW_UPDATE, 0, stream.id, uint32(bytes));
  }

  cancel(stream: Stream): void {
    if (this.#open.has(stream.id)) {
      if (stream.unsentBytes <= BATCH_BYTES) this.#sendData(stream, BATCH_BYTES);
      this.#send(h2.RST_STREAM, 0, stream.id, uint32(CANCEL));
    }
    this.#release(stream, CANCEL);
  }

  get #isIdle(): boolean {
    return this.#open.size + this.#waiting.size === 0;
  }

  #add(stream: Stream): void {
    if (this.ended) throw new Error(`${this.address} closed the connection`);
    if (this.#isIdle) {
      this.#socket.ref();
      this.#untrack = this.#keepAlive?.add(this.#socket);
    }
    this.#waiting.add(stream);
    this.wake();
  }

  #release(stream: Stream, code: number | undefined, cause?: unknown): void {
    if (!this.#open.delete(stream.id) && !this.#waiting.delete(stream)) return;
    stream.onReleased(code, cause);
    if (this.#waiting.size > 0 || this.#isClosing) this.wake();
    if (!this.#isIdle) return;
    this.#untrack?.();
    this.#socket.unref();
  }

  #retire(): void {
    this.ended = true;
    this.#events?.onRetired();
  }

  #send(type: number, flags: number, streamId: number, payload: ArrayLike<number>): void {
    this.#pending.push(encodeFrame(type, flags, streamId, payload));
    this.wake();
  }

  /** One write is in progress at a time, so a slow socket holds the streams' writers back. */
  #flush(): void {
    if (this.#isDestroyed || !this.#socket.writable) return;
    this.#openWaiting();
    let spareBytes = BATCH_BYTES;
    const streams = [...this.#open.values()];
    for (const stream of streams) spareBytes -= this.#sendData(stream, spareBytes);
    if (this.#isClosing && this.#isIdle) {
      this.#send(h2.GOAWAY, 0, 0, [...uint32(0), ...uint32(NO_ERROR)]);
      this.#write();
      return void this.#socket.end();
    }
    this.#isFlushDue = this.#pending.length > 0;
    if (!this.#isFlushDue) return;
    this.#write(() => {
      for (const stream of streams) {
        if (stream.sending !== "flushing") continue;
        stream.onFlushed();
        if (stream.hasPeerEnded) this.#release(stream, NO_ERROR);
      }
      this.#flush();
    });
  }

  #write(onWritten?: () => void): void {
    if (this.#socket.writable) this.#socket.write(joined(this.#pending.splice(0)), onWritten);
  }

  #openWaiting(): void {
    for (const stream of this.#waiting) {
      if (this.#open.size >= this.maxStreams) break;
      this.#waiting.delete(stream);
      stream.id = this.nextId;
      this.nextId += 2;
      this.#open.set(stream.id, stream);
      const length = SENDS_LENGTH && stream.sending === "ending" ? stream.unsentBytes : undefined;
      this.#send(h2.HEADERS, h2.END_HEADERS, stream.id, this.#requests.encode(stream.path, length));
    }
    if (this.nextId > RETIRE_AT_ID && !this.ended) this.#retire();
  }

  /** Frames as much as both windows allow, and returns the number of bytes. */
  #sendData(stream: Stream, maxBytes: number): number {
    let sentBytes = 0;
    while (stream.unsentBytes > 0 || stream.sending === "ending") {
      const windowBytes = Math.min(this.#windowBytes, this.#streamWindowBytes + stream.creditBytes);
      const limit = Math.max(0, Math.min(h2.MAX_PAYLOAD_BYTES, maxBytes - sentBytes, windowBytes));
      if (limit === 0 && stream.unsentBytes > 0) break;
      const payload = stream.take(limit);
      const isLast = stream.sending === "ending" && stream.unsentBytes === 0;
      if (isLast) stream.sending = "flushing";
      this.#send(h2.DATA, isLast ? h2.END_STREAM : 0, stream.id, payload);
      this.#windowBytes -= payload.length;
      sentBytes += payload.length;
    }
    if (sentBytes > 0 && this.#open.size > 1) {
      this.#open.delete(stream.id);
      this.#open.set(stream.id, stream);
    }
    return sentBytes;
  }

  #receive(frame: Frame): void {
    if (this.#isDestroyed) return;
    if (this.#pending.length > MAX_PENDING_FRAMES) {
      throw new ProtocolError("the peer does not read");
    }
    const { type, flags, streamId, payload } = frame;
    const stream = this.#open.get(streamId);
    switch (type) {
      case h2.HEADERS: {
        // Blocks of streams that were reset still change the table.
        const status = this.#statuses.decode(payload);
        if (stream?.status === 0 && status >= 200) stream.onStatus(status);
        return this.#endIfLast(stream, flags);
      }
      case h2.DATA:
        this.#receivedBytes += frame.wireBytes;
        if (this.#receivedBytes >= CONNECTION_GRANT_BYTES) {
          this.#send(h2.WINDOW_UPDATE, 0, 0, uint32(this.#receivedBytes));
          this.#receivedBytes = 0;
        }
        stream?.onData(payload, frame.wireBytes);
        return this.#endIfLast(stream, flags);
      case h2.RST_STREAM:
        return stream && this.#release(stream, uintAt(payload, 0, 4));
      case h2.SETTINGS:
        return flags & h2.ACK ? undefined : this.#applySettings(payload);
      case h2.PING:
        if (payload.length !== 8) throw new ProtocolError("an HTTP/2 PING is malformed");
        if (flags & h2.ACK) return this.#pings.shift()?.(true);
        return this.#send(h2.PING, h2.ACK, 0, payload);
      case h2.GOAWAY: {
        const lastId = uintAt(payload, 0, 4) & MAX_UINT31;
        const unprocessed = [...this.#open.values()].filter(({ id }) => id > lastId);
        for (const one of [...this.#waiting, ...unprocessed]) this.#release(one, REFUSED_STREAM);
        const code = uintAt(payload, 4, 4);
        if (code !== NO_ERROR) throw new ProtocolError(`the peer reported HTTP/2 error ${code}`);
        return this.#retire();
      }
      case h2.WINDOW_UPDATE: {
        const bytes = uintAt(payload, 0, 4) & MAX_UINT31;
        if (streamId === 0) this.#windowBytes += bytes;
        else if (stream !== undefined) stream.creditBytes += bytes;
        return this.wake();
      }
      case h2.PUSH_PROMISE:
        throw new ProtocolError("the peer pushed a stream, although that is disabled");
    }
  }

  #endIfLast(stream: Stream | undefined, flags: number): void {
    if (stream === undefined || !(flags & h2.END_STREAM)) return;
    if (stream.status === 0) throw new ProtocolError("an HTTP/2 response has no status");
    stream.onPeerEnd();
    if (stream.sending === "ended") this.#release(stream, NO_ERROR);
  }

  #applySettings(payload: Uint8Array): void {
    if (!this.#hasSettings) this.maxStreams = Infinity;
    this.#hasSettings = true;
    for (let at = 0; at < payload.length; at += SETTING_BYTES) {
      const id = uintAt(payload, at, 2), value = uintAt(payload, at + 2, 4);
      if (id === HEADER_TABLE_SIZE) this.#requests.limitTable(value);
      else if (id === MAX_CONCURRENT_STREAMS) this.maxStreams = value;
      else if (id === INITIAL_WINDOW_SIZE) this.#streamWindowBytes = value;
    }
    this.#send(h2.SETTINGS, h2.ACK, 0, h2.NO_BYTES);
    this.#events?.onActivity();
  }
}
