import { Queue } from "../../kit/pure/queue.ts";
import type { Counters } from "../_counters.ts";
import { Inbox } from "../conn/inbox.ts";
import { LINGER_MS } from "../http2/protocol.ts";
import { type Conn, ConnResetError, UnreachableError } from "../transport.ts";
import { WINDOW_BYTES } from "./protocol.ts";
import { CREDIT, DATA, encodeRecord, END, RecordReader } from "../conn/records.ts";

const WRITTEN = Promise.resolve();

/** Sends one end's records over HTTP. */
export interface Carrier {
  send(record: Uint8Array): void;
  /** Calls back once all records so far have reached a socket. */
  afterSent?(callback: () => void): void;
  /** Resolves once {@link release} would lose nothing that was sent, or has been called. */
  flushed(): Promise<void>;
  /** Ends its requests and responses. Called once. */
  release(): void;
  onProgress?(probe: number): void;
  /** Called after each chunk from the peer, which includes its heartbeats. */
  onReceived?(): void;
}

/** Either end of a connection over HTTP/1.1, with credit-based flow control. */
export class RecordConn implements Conn {
  readonly remoteAddr: string;
  readonly #carrier: Carrier;
  readonly #counters: Counters;
  readonly #inbox = new Inbox({ onTaken: () => this.#grantCredit() });
  readonly #reader = new RecordReader({
    data: (bytes) => this.#onData(bytes),
    control: (type, number) => this.#onControl(type, number),
  });
  /** Written bytes that wait for credit. */
  readonly #unsent = new Queue<Uint8Array>();
  #creditBytes = WINDOW_BYTES;
  /** Received bytes for which the peer has no new credit yet. */
  #uncreditedBytes = 0;
  #drained: PromiseWithResolvers<void> | undefined;
  #closing: PromiseWithResolvers<void> | undefined;
  #linger: ReturnType<typeof setTimeout> | undefined;
  #hasSentEnd = false;
  #hasReceivedEnd = false;
  #isReleased = false;

  constructor(remoteAddr: string, carrier: Carrier, counters: Counters) {
    this.remoteAddr = remoteAddr;
    this.#carrier = carrier;
    this.#counters = counters;
    counters.openConnections++;
  }

  /** Called by the carrier with the next chunk of the peer's records. */
  receive(chunk: Uint8Array): void {
    if (!this.#reader.push(chunk)) this.disconnect(new SyntaxError("A record has an unknown type"));
    else this.#carrier.onReceived?.();
  }

  /**
   * Called by the carrier when no more data can arrive. Data before the peer's `END` stays
   * readable.
   */
  disconnect(cause?: unknown): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    clearTimeout(this.#linger);
    const isRefusal = cause instanceof UnreachableError && cause.status !== undefined;
    const message = isRefusal ? cause.message : "The peer reset the connection";
    this.#inbox.fail(new ConnResetError(message, { cause }));
    this.#failWriters();
    this.#closing?.resolve();
    this.#counters.openConnections--;
    this.#carrier.release();
  }

  read(): Promise<Uint8Array | undefined> {
    return this.#inbox.read();
  }

  write(bytes: Uint8Array): Promise<void> {
    if (this.#isReleased || this.#closing !== undefined) {
      return Promise.reject(new ConnResetError("The connection is closed"));
    }
    if (bytes.length > 0) this.#unsent.push(bytes);
    this.#flush();
    if (this.#isReleased) return this.write(bytes);
    return this.#unsent.size === 0 ? WRITTEN : (this.#drained ??= Promise.withResolvers()).promise;
  }

  afterSent(callback: () => void): void {
    if (this.#carrier.afterSent === undefined) callback();
    else this.#carrier.afterSent(callback);
  }

  setReadDeadline(afterMs: number | undefined): void {
    this.#inbox.setDeadline(afterMs);
  }

  close(): Promise<void> {
    if (this.#closing !== undefined) return this.#closing.promise;
    this.#inbox.shut(new ConnResetError("The connection is closed"));
    if (this.#isReleased) return WRITTEN;
    this.#closing = Promise.withResolvers();
    this.#failWriters();
    this.#restartLinger();
    this.#grantCredit();
    this.#flush();
    return this.#closing.promise;
  }

  abort(reason?: unknown): void {
    this.#inbox.shut(new ConnResetError("The connection was aborted", { cause: reason }));
    this.disconnect(reason);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #onData(bytes: Uint8Array): void {
    if ((this.#uncreditedBytes += bytes.length) > WINDOW_BYTES) {
      return this.disconnect(new RangeError("The peer sent more than its credit"));
    }
    this.#counters.connectionBytesReceived += bytes.length;
    if (this.#inbox.done) this.#grantCredit();
    else this.#inbox.push(bytes);
  }

  #onControl(type: number, number: number): void {
    if (this.#isReleased) return;
    if (type === CREDIT) {
      if ((this.#creditBytes += number) > WINDOW_BYTES) {
        return this.disconnect(new RangeError("The peer gave credit for bytes that were not sent"));
      }
      if (this.#closing !== undefined && number > 0) this.#restartLinger();
      this.#flush();
    } else if (type === END) {
      this.#hasReceivedEnd = true;
      this.#inbox.end();
      if (this.#hasSentEnd) void this.#finish();
    } else this.#carrier.onProgress?.(number);
  }

  #grantCredit(): void {
    const readBytes = this.#uncreditedBytes - this.#inbox.bufferedBytes;
    if (readBytes < WINDOW_BYTES / 8 || this.#isReleased) return;
    this.#uncreditedBytes -= readBytes;
    this.#carrier.send(encodeRecord(CREDIT, readBytes));
  }

  #flush(): void {
    const unsent = this.#unsent;
    while (unsent.size > 0 && this.#creditBytes > 0 && !this.#isReleased) {
      let bytes = unsent.at(0)!;
      if (bytes.length > this.#creditBytes) {
        unsent.set(0, bytes.subarray(this.#creditBytes));
        bytes = bytes.subarray(0, this.#creditBytes);
      } else unsent.shift();
      this.#creditBytes -= bytes.length;
      this.#counters.connectionBytesSent += bytes.length;
      this.#carrier.send(encodeRecord(DATA, bytes.length, bytes));
    }
    if (unsent.size > 0 || this.#isReleased) return;
    this.#drained?.resolve();
    this.#drained = undefined;
    if (this.#closing === undefined || this.#hasSentEnd) return;
    this.#hasSentEnd = true;
    this.#carrier.send(encodeRecord(END, 0));
    void this.#finish();
  }

  async #finish(): Promise<void> {
    await this.#carrier.flushed();
    this.#closing!.resolve();
    if (this.#hasReceivedEnd) this.disconnect();
  }

  #restartLinger(): void {
    clearTimeout(this.#linger);
    this.#linger = setTimeout(() => this.disconnect(), LINGER_MS);
    this.#linger.unref();
  }

  #failWriters(): void {
    this.#drained?.reject(new ConnResetError("The connection ended during a write"));
    this.#drained = undefined;
  }
}
