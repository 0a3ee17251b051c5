/**
 * A {@link Conn} over one stream of `node:http2`, client or server.
 *
 * @module
 */
import type { Http2Stream } from "node:http2";
import { Inbox } from "../conn/inbox.ts";
import { type Conn, ConnResetError } from "../transport.ts";
import { CANCEL } from "./protocol.ts";

const NO_ERROR = 0;

/** Unread bytes buffered before the stream pauses and flow control applies. */
const READ_AHEAD_BYTES = 64 * 1024;

/** Options of {@link NodeStreamConn}. */
export interface NodeStreamConnOptions {
  readonly remoteAddr: string;
  /** Code to release the stream with when the peer does not end its direction after {@link NodeStreamConn.close}. */
  readonly lingerCode: number;
  /** Time that the peer may stall while data is pending, or stay open after receiving it all. */
  readonly lingerMs: number;
  /** Final bytes sent by {@link NodeStreamConn.abort}, which readers see as a truncated body. */
  readonly abortBytes: Uint8Array;
  /**
   * Whether the peer is the server. After a complete response a server may stop the request with
   * NO_ERROR (RFC 9113 §8.1), as `Bun.serve` does. Unread response data remains valid.
   *
   * @default {false}
   */
  readonly isClient?: boolean;
  /** Called once, when the stream has closed. */
  readonly onClosed: () => void;
  /** Called whenever data arrives. */
  readonly onActivity?: () => void;
}

/** Carries a raw body in each direction. */
export class NodeStreamConn implements Conn {
  readonly remoteAddr: string;
  readonly #stream: Http2Stream;
  readonly #options: NodeStreamConnOptions;
  readonly #inbox: Inbox;
  #writers: PromiseWithResolvers<void>[] = [];
  #closing: Promise<void> | undefined;
  #linger: ReturnType<typeof setTimeout> | undefined;
  #isReleased = false;

  constructor(stream: Http2Stream, options: NodeStreamConnOptions) {
    this.#stream = stream;
    this.#options = options;
    this.remoteAddr = options.remoteAddr;
    this.#inbox = new Inbox({
      onTaken: () => {
        if (this.#inbox.bufferedBytes <= READ_AHEAD_BYTES) stream.resume();
      },
    });
    const { session } = stream; // Unset once the stream closes.
    stream.on("data", (chunk: Uint8Array) => {
      options.onActivity?.();
      // A Buffer's slice() shares memory; a Uint8Array's copies.
      this.#inbox.push(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.byteLength));
      if (this.#inbox.bufferedBytes > READ_AHEAD_BYTES) stream.pause();
    });
    stream.on("end", () => {
      const isStopped = stream.aborted && !isResponseComplete;
      if (isStopped || (stream.rstCode ?? NO_ERROR) !== NO_ERROR) this.#lost();
      else this.#inbox.end();
    });
    stream.on("drain", () => this.#resumeWriters());
    let isResponseComplete = false;
    stream.on("aborted", () => {
      // Streams of a destroyed session also report NO_ERROR.
      isResponseComplete = options.isClient === true && session?.destroyed === false;
      this.#failWriters();
    });
    stream.on("error", (cause: Error) => this.#lost(cause));
    const onClose = () => {
      if (this.#isReleased) return;
      this.#isReleased = true;
      clearTimeout(this.#linger);
      // Bun emits no "end" when a server resets with NO_ERROR after a complete response (RFC 9113
      // §8.1). A lost socket has a different code.
      const isWhole = stream.readableEnded || stream.rstCode === NO_ERROR;
      if (isWhole && stream.readableLength === 0 && (stream.rstCode ?? NO_ERROR) === NO_ERROR) {
        this.#inbox.end();
      }
      this.#lost();
      options.onClosed();
    };
    stream.on("close", onClose);
    // If headers and reset arrived in one segment, "close" may have already fired.
    if (stream.destroyed) setTimeout(onClose, 0);
    else stream.resume();
  }

  read(): Promise<Uint8Array | undefined> {
    return this.#inbox.read();
  }

  async write(bytes: Uint8Array): Promise<void> {
    if (this.#closing !== undefined) throw new ConnResetError("The local end closed the stream");
    if (this.#isReleased || !this.#stream.writable) {
      throw new ConnResetError("The other end reset the stream");
    }
    if (this.#stream.write(bytes)) return;
    const drained = Promise.withResolvers<void>();
    this.#writers.push(drained);
    await drained.promise;
  }

  setReadDeadline(afterMs: number | undefined): void {
    if (this.#closing === undefined) this.#inbox.setDeadline(afterMs);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  abort(_reason?: unknown): void {
    this.#closing ??= Promise.resolve();
    this.#inbox.shut(new ConnResetError("The local end reset the stream"));
    this.#failWriters();
    if (this.#isReleased) return;
    // node:http2 ends a stream before it resets it, so the reset alone could be taken for a clean end.
    if (this.#stream.writable) this.#stream.write(this.#options.abortBytes);
    this.#stream.close(CANCEL);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #close(): Promise<void> {
    this.#inbox.shut(new ConnResetError("The local end closed the stream"));
    this.#failWriters();
    if (this.#isReleased) return Promise.resolve();
    const stream = this.#stream;
    return new Promise((resolve) => {
      stream.once("close", resolve);
      stream.resume(); // Discard further input.
      if (stream.destroyed) return;
      const { lingerCode, lingerMs } = this.#options;
      const release = () => stream.close(lingerCode);
      stream.setTimeout(lingerMs, release); // An inactivity timeout.
      // Bun adds the listener to the long-lived session, where it would leak.
      const { session } = stream;
      stream.once("close", () => session?.off("timeout", release));
      stream.end(() => {
        resolve();
        if (this.#isReleased) return;
        // A peer cannot keep a closed stream open by sending.
        this.#linger = setTimeout(release, lingerMs);
      });
    });
  }

  #lost(cause?: Error): void {
    this.#inbox.fail(
      new ConnResetError("The other end reset the stream", cause === undefined ? {} : { cause }),
    );
    this.#failWriters();
  }

  #resumeWriters(): void {
    for (const writer of this.#writers.splice(0)) writer.resolve();
  }

  #failWriters(): void {
    for (const writer of this.#writers.splice(0)) {
      writer.reject(new ConnResetError("The stream ended while writing"));
    }
  }
}
