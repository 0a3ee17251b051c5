/**
 * One request of the cleartext client: its buffers, its flow control, and its view as a `Conn`.
 *
 * @module
 */
import { Inbox } from "../conn/inbox.ts";
import { MAX_SKIPPED_BYTES, type RequestResult, type StreamConnOptions } from "../http2/client.ts";
import { CANCEL, LINGER_MS, REFUSED_STREAM, TRUNCATED_FRAME } from "../http2/protocol.ts";
import { type Conn, ConnResetError } from "../transport.ts";
import { NO_BYTES, ProtocolError } from "./frames.ts";

/** The unread bytes that a peer may send on a stream. */
export const RECEIVE_WINDOW_BYTES: number = 1024 * 1024;
/** Writes wait while more than this is unsent. */
const WRITE_AHEAD_BYTES = 64 * 1024;

/** The services of a link to its streams. */
export interface StreamHost {
  readonly address: string;
  /** Sends the streams' pending data soon. */
  wake(): void;
  /** Lets the peer send more. */
  grant(stream: Stream, bytes: number): void;
  /** Resets and releases a stream. */
  cancel(stream: Stream): void;
}

/** A POST whose response body is discarded. */
export class Stream {
  /** 0 until the headers are sent. */
  id = 0;
  /** The peer's window updates less the bytes sent. Its initial window comes on top. */
  creditBytes = 0;
  sending: "open" | "ending" | "flushing" | "ended" = "open";
  hasPeerEnded = false;
  status = 0;
  unsentBytes = 0;
  readonly path: string;
  readonly result: PromiseWithResolvers<RequestResult> = Promise.withResolvers();
  protected readonly host: StreamHost;
  /** The bytes received that have not been granted again. */
  protected receivedBytes = 0;
  readonly #unsent: Uint8Array[] = [];

  constructor(host: StreamHost, path: string) {
    this.host = host;
    this.path = path;
  }

  enqueue(bytes: Uint8Array): void {
    if (bytes.length > 0) this.#unsent.push(bytes);
    this.unsentBytes += bytes.length;
    this.host.wake();
  }

  /** Removes the payload of the next DATA frame. */
  take(maxBytes: number): Uint8Array {
    let bytes = this.#unsent.shift() ?? NO_BYTES;
    if (bytes.length > maxBytes) {
      this.#unsent.unshift(bytes.subarray(maxBytes));
      bytes = bytes.subarray(0, maxBytes);
    }
    this.unsentBytes -= bytes.length;
    this.creditBytes -= bytes.length;
    return bytes;
  }

  /** The socket has taken the end of the request. */
  onFlushed(): void {
    this.sending = "ended";
  }

  onStatus(status: number): void {
    this.status = status;
  }

  onData(_payload: Uint8Array, wireBytes: number): void {
    this.receivedBytes += wireBytes;
    if (this.receivedBytes > MAX_SKIPPED_BYTES) this.host.cancel(this);
  }

  onPeerEnd(): void {
    this.hasPeerEnded = true;
  }

  /** Called once. `code` is that of a reset by either end, and `cause` the link's failure. */
  onReleased(code: number | undefined, cause?: unknown): void {
    this.#unsent.length = 0;
    this.resolveResult(code, cause);
  }

  protected resolveResult(code?: number, cause?: unknown): void {
    const { status } = this;
    this.result.resolve({
      status,
      refused: status === 0 && code === REFUSED_STREAM,
      cancelled: status === 0 && code === CANCEL,
      lost: false, // The link reports that itself.
      cause,
    });
  }
}

/** A POST whose two bodies form a connection. It keeps the bytes that it is given until they are sent. */
export class DuplexStream extends Stream implements Conn {
  /** Resolves with whether the stream was reset or lost. */
  readonly closed: PromiseWithResolvers<boolean> = Promise.withResolvers();
  readonly #inbox: Inbox = new Inbox({ onTaken: () => this.#grant() });
  readonly #flushed = Promise.withResolvers<void>();
  #drained: PromiseWithResolvers<void> | undefined;
  #linger: ReturnType<typeof setTimeout> | undefined;
  #onActivity: (() => void) | undefined;
  #isReleased = false;

  get remoteAddr(): string {
    return this.host.address;
  }

  conn({ onActivity, onClosed }: StreamConnOptions): Conn {
    this.#onActivity = onActivity;
    this.closed.promise.then(onClosed);
    return this;
  }

  read(): Promise<Uint8Array | undefined> {
    return this.#inbox.read();
  }

  async write(bytes: Uint8Array): Promise<void> {
    if (this.sending !== "open") throw new ConnResetError("The local end closed the stream");
    if (this.#isReleased) throw new ConnResetError("The stream was reset");
    this.enqueue(bytes);
    if (this.unsentBytes <= WRITE_AHEAD_BYTES) return;
    await (this.#drained ??= Promise.withResolvers()).promise;
  }

  setReadDeadline(afterMs: number | undefined): void {
    this.#inbox.setDeadline(afterMs);
  }

  close(): Promise<void> {
    if (this.sending === "open") {
      this.sending = "ending";
      this.#inbox.shut(new ConnResetError("The local end closed the stream"));
      this.#failWriters();
      this.#grant();
      this.#restartLinger();
      this.host.wake();
    }
    return this.#flushed.promise;
  }

  abort(): void {
    this.#inbox.shut(new ConnResetError("The local end reset the stream"));
    this.#failWriters();
    if (this.#isReleased) return;
    // Some servers report a reset between two frames as a clean end.
    if (this.sending === "open") this.enqueue(TRUNCATED_FRAME);
    this.host.cancel(this);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  override take(maxBytes: number): Uint8Array {
    const bytes = super.take(maxBytes);
    if (this.sending === "ending") this.#restartLinger();
    if (this.unsentBytes <= WRITE_AHEAD_BYTES) {
      this.#drained?.resolve();
      this.#drained = undefined;
    }
    return bytes;
  }

  override onFlushed(): void {
    super.onFlushed();
    this.#flushed.resolve();
  }

  override onStatus(status: number): void {
    super.onStatus(status);
    this.resolveResult();
  }

  override onData(payload: Uint8Array, wireBytes: number): void {
    this.receivedBytes += wireBytes;
    if (this.receivedBytes > RECEIVE_WINDOW_BYTES) {
      throw new ProtocolError("the peer exceeded an HTTP/2 window");
    }
    this.#onActivity?.();
    this.#inbox.push(new Uint8Array(payload));
    this.#grant();
  }

  override onPeerEnd(): void {
    super.onPeerEnd();
    this.#inbox.end();
  }

  override onReleased(code: number | undefined, cause?: unknown): void {
    super.onReleased(code, cause);
    this.#isReleased = true;
    clearTimeout(this.#linger);
    // A complete response stays readable after a reset (RFC 9113 §8.1).
    if (!this.#inbox.done) {
      this.#inbox.fail(new ConnResetError("The other end reset the stream", { cause }));
    }
    this.#failWriters();
    this.#flushed.resolve();
    this.closed.resolve(code !== 0);
  }

  #grant(): void {
    const consumedBytes = this.receivedBytes - this.#inbox.bufferedBytes;
    if (this.#isReleased || consumedBytes < RECEIVE_WINDOW_BYTES / 4) return;
    this.receivedBytes -= consumedBytes;
    this.host.grant(this, consumedBytes);
  }

  #restartLinger(): void {
    clearTimeout(this.#linger);
    if (!this.#isReleased) this.#linger = setTimeout(() => this.host.cancel(this), LINGER_MS);
  }

  #failWriters(): void {
    this.#drained?.reject(new ConnResetError("The stream ended while writing"));
    this.#drained = undefined;
  }
}
