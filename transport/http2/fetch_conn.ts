/**
 * A {@link Conn} over the request and the response of a Fetch-style handler (`Deno.serve`, `Bun.serve`), or of `fetch` itself.
 *
 * @module
 */
import { Inbox } from "../conn/inbox.ts";
import { type Conn, ConnResetError } from "../transport.ts";

const READ_AHEAD_BYTES = 64 * 1024;
const WRITE_AHEAD_BYTES = 64 * 1024;

/** Writes are split into chunks of this size to distinguish a slow reader from a stalled one. */
const CHUNK_BYTES = 64 * 1024;

/** Delay before releasing a closed client stream, whose end may still be in flight. */
const RELEASE_MS = 1_000;

/** Options of {@link FetchConn}. */
export interface FetchConnOptions {
  readonly remoteAddr: string;
  /** Time after {@link FetchConn.close} that the peer may neither read nor close. */
  readonly lingerMs: number;
  /** Called once when the stream closes, with whether it was reset. */
  readonly onClosed: (reset: boolean) => void;
  /** Sent before anything else. */
  readonly preamble?: Uint8Array;
  /** Final bytes sent by {@link FetchConn.abort}, which readers see as a truncated body. */
  readonly abortBytes: Uint8Array;
  /** Called whenever data arrives. */
  readonly onActivity?: () => void;
  /** Resets the stream explicitly. Without it, the bodies are only cancelled. */
  readonly reset?: () => void;
}

/** Carries a raw body in each direction. */
export class FetchConn implements Conn {
  readonly remoteAddr: string;
  /** The body to send. */
  readonly response: ReadableStream<Uint8Array>;
  readonly #options: FetchConnOptions;
  readonly #inbox: Inbox;
  #request: ReadableStreamDefaultReader<Uint8Array> | undefined;
  #controller!: ReadableStreamDefaultController<Uint8Array>;
  #taken: (() => void) | undefined;
  #drained: PromiseWithResolvers<void> | undefined;
  #linger: ReturnType<typeof setTimeout> | undefined;
  #closed = false;
  #reset = false;
  /** Client side only: whether the server has stopped reading the request. */
  #peerStoppedReading = false;
  #requestDone = false;
  #isReleased = false;

  /** If `body` is `undefined`, supply it later with {@link receive}. */
  constructor(body: ReadableStream<Uint8Array> | null | undefined, options: FetchConnOptions) {
    this.#options = options;
    this.remoteAddr = options.remoteAddr;
    this.#inbox = new Inbox({ onTaken: () => this.#taken?.() });
    this.response = new ReadableStream<Uint8Array>(
      {
        start: (controller) => {
          this.#controller = controller;
          if (options.preamble !== undefined) controller.enqueue(options.preamble);
        },
        pull: () => {
          this.#drained?.resolve();
          this.#drained = undefined;
        },
        cancel: () => {
          // After a complete response a server may stop the request with NO_ERROR (RFC 9113 §8.1), as
          // ckit does. The response remains valid.
          if (options.reset === undefined) return this.#lost();
          this.#peerStoppedReading = true;
          this.#failWriter();
        },
      },
      { highWaterMark: WRITE_AHEAD_BYTES, size: (chunk) => chunk?.byteLength ?? 0 },
    );
    if (body !== undefined) this.receive(body);
  }

  /** Starts reading the incoming body. Call once. */
  receive(body: ReadableStream<Uint8Array> | null): void {
    if (this.#isReleased) {
      body?.cancel().catch(() => {});
      return;
    }
    this.#request = body?.getReader();
    void this.#receive();
  }

  read(): Promise<Uint8Array | undefined> {
    return this.#inbox.read();
  }

  async write(bytes: Uint8Array): Promise<void> {
    if (this.#closed) throw new ConnResetError("The local end closed the stream");
    if (this.#reset || this.#peerStoppedReading) {
      throw new ConnResetError("The other end reset the stream");
    }
    for (let at = 0; at < bytes.length; at += CHUNK_BYTES) {
      this.#controller.enqueue(bytes.subarray(at, at + CHUNK_BYTES));
    }
    if ((this.#controller.desiredSize ?? 0) > 0) return;
    this.#drained ??= Promise.withResolvers();
    await this.#drained.promise;
  }

  setReadDeadline(afterMs: number | undefined): void {
    if (!this.#closed) this.#inbox.setDeadline(afterMs);
  }

  close(): Promise<void> {
    if (this.#closed || this.#reset) return Promise.resolve();
    this.#closed = true;
    this.#inbox.shut(new ConnResetError("The local end closed the stream"));
    this.#taken?.();
    this.#failWriter();
    if (!this.#peerStoppedReading) this.#controller.close();
    if (this.#requestDone) this.#finish();
    else this.#awaitEnd();
    return Promise.resolve();
  }

  abort(reason?: unknown): void {
    if (this.#isReleased || this.#reset) return;
    this.#closed = true;
    this.#reset = true;
    const error = new ConnResetError("The local end reset the stream", { cause: reason });
    this.#inbox.shut(error);
    this.#failWriter();
    try {
      // An error resets the stream, but both runtimes also print it. Use one only to discard a full
      // write buffer.
      if ((this.#controller.desiredSize ?? 0) > 0) {
        this.#controller.enqueue(this.#options.abortBytes);
        this.#controller.close();
      } else {
        this.#controller.error(error);
      }
    } catch {
      // Already closed: unsent data is dropped with the request.
    }
    this.#finish();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Waits for buffered data to drain, as long as the peer makes progress. */
  #awaitEnd(): void {
    const before = this.#controller.desiredSize; // Changes as each chunk is consumed.
    this.#linger = setTimeout(() => {
      if (this.#controller.desiredSize === before) this.#finish();
      else this.#awaitEnd();
    }, this.#options.lingerMs);
  }

  async #receive(): Promise<void> {
    const request = this.#request;
    try {
      while (request !== undefined) {
        const { done, value } = await request.read();
        if (done) break;
        this.#options.onActivity?.();
        if (!this.#closed) this.#inbox.push(value);
        while (this.#inbox.bufferedBytes > READ_AHEAD_BYTES) {
          await new Promise<void>((resolve) => this.#taken = resolve);
          this.#taken = undefined;
        }
      }
      // Deno and Bun show a reset as the end of the body and cancel the response a moment later.
      await new Promise((resolve) => setTimeout(resolve, 0));
      this.#requestDone = true;
      if (!this.#reset) this.#inbox.end();
      if (this.#closed) this.#finish();
    } catch (cause) {
      this.#requestDone = true;
      this.#lost(cause);
    }
  }

  /** The peer reset the stream, or the socket is gone. */
  #lost(cause?: unknown): void {
    if (this.#closed) return this.#finish();
    this.#reset = true;
    this.#inbox.fail(new ConnResetError("The other end reset the stream", { cause }));
    this.#failWriter();
    this.#finish();
  }

  #failWriter(): void {
    this.#drained?.reject(new ConnResetError("The stream ended while writing"));
    this.#drained = undefined;
  }

  #finish(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    clearTimeout(this.#linger);
    this.#taken?.();
    const { reset, onClosed } = this.#options;
    const clean = this.#requestDone && !this.#reset;
    if (reset !== undefined) {
      const timer = setTimeout(() => {
        reset();
        // An unfinished or unread body would leak the socket (Deno 2.9.6).
        this.#controller.error(new ConnResetError("The stream has closed"));
      }, clean ? RELEASE_MS : 0);
      timer.unref();
    }
    if (!this.#requestDone) this.#request?.cancel().catch(() => {});
    onClosed(!clean);
  }
}
