import type { Socket } from "node:net";
import { type ConsumableConn, type Consumer, WRITTEN } from "../conn/consume.ts";
import { Inbox } from "../conn/inbox.ts";
import { DATA, encodeRecord, PADDING, PROGRESS, RecordReader } from "../conn/records.ts";
import { LINGER_MS } from "../http2/protocol.ts";
import { ACK_DELAY_MS, DelayedAck } from "../liveness/delayed_ack.ts";
import type { LivenessMonitor, Watch } from "../liveness/monitor.ts";
import { ConnResetError } from "../transport.ts";
import { BareSocket } from "./bare_socket.ts";

const READ_AHEAD_BYTES = 256 * 1024;
/** Beyond this size, a second write for the header costs less than a copy. */
const MAX_COPIED_BYTES = 32 * 1024;
const MAX_RECORD_BYTES = 0xff_ffff;
const PING = Uint8Array.of(PROGRESS, 0, 0, 0);
const ACK = Uint8Array.of(PADDING);

/**
 * A connection over a dedicated socket. An abort may look like a clean end to the peer; RPC
 * treats both alike.
 */
export class SocketConn implements ConsumableConn {
  readonly remoteAddr: string;
  readonly #socket: Socket;
  readonly #inbox: Inbox = new Inbox({ onTaken: () => this.#resume() });
  #bare: BareSocket | undefined;
  #records: RecordReader | undefined;
  /** At the dialler's end. */
  #watch: Watch | undefined;
  /** At the acceptor's end. */
  #ack: DelayedAck | undefined;
  #whilePaused: ReturnType<typeof setInterval> | undefined;
  #drained: PromiseWithResolvers<void> | undefined;

  constructor(socket: Socket, remoteAddr: string) {
    this.remoteAddr = remoteAddr;
    this.#socket = socket;
    socket.setNoDelay(true);
    socket.on("end", () => (this.#watch?.stop(), this.#inbox.end()));
    socket.on("error", this.#lost).on("close", this.#lost).on("drain", this.#onDrain);
    socket.on("data", ({ buffer, byteOffset, length }: Uint8Array) => {
      this.#onRead(new Uint8Array(buffer, byteOffset, length));
    });
    socket.resume();
  }

  /**
   * Sends and expects records from here on, so that pings can travel between the data.
   *
   * @param monitor Watches the dialler's end. The acceptor's end has none.
   */
  useRecords(monitor?: LivenessMonitor): void {
    this.#bare = BareSocket.of(this.#socket, this.#onRead, this.#onDrain);
    this.#records = new RecordReader(
      { data: (bytes) => this.#inbox.push(bytes), control: () => this.#acknowledge() },
      { copies: this.#bare !== undefined },
    );
    if (monitor === undefined) this.#ack = new DelayedAck();
    this.#watch = monitor?.watch(this.remoteAddr, {
      ping: () => void (this.#socket.writable && this.#send(PING)),
      replace: (error) => this.#fail(error),
    });
  }

  read(consume?: Consumer): Promise<Uint8Array | undefined> {
    return this.#inbox.read(consume);
  }

  /** The bytes must never change. */
  write(bytes: Uint8Array): Promise<void> {
    if (!this.#socket.writable) {
      return Promise.reject(new ConnResetError("The connection is closed"));
    }
    this.#watch?.sent();
    this.#ack?.sent();
    const hasRoom = this.#writeRecords(bytes);
    return hasRoom ? WRITTEN : (this.#drained ??= Promise.withResolvers()).promise;
  }

  setReadDeadline(afterMs: number | undefined): void {
    this.#inbox.setDeadline(afterMs);
  }

  close(): Promise<void> {
    this.#watch?.stop();
    this.#inbox.shut(new ConnResetError("The connection is closed"));
    this.#resume();
    // The socket stays open until the peer's end: an acknowledgement to a closed socket would cause
    // a reset, which discards the data that the peer has not read.
    this.#socket.setTimeout(LINGER_MS, () => this.abort()).end(() => this.#socket.unref());
    return WRITTEN;
  }

  abort(): void {
    const error = new ConnResetError("The connection is closed");
    this.#inbox.shut(error);
    this.#fail(error);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  readonly #lost = (cause: unknown): void =>
    this.#fail(new ConnResetError("The connection was lost", { cause }));

  readonly #onDrain = (): void => {
    this.#drained?.resolve();
    this.#drained = undefined;
  };

  readonly #onRead = (chunk: Uint8Array): void => {
    try {
      this.#receive(chunk);
    } catch (error) {
      this.#lost(error);
    }
  };

  #send(bytes: Uint8Array): boolean {
    return (this.#bare ?? this.#socket).write(bytes);
  }

  #writeRecords(bytes: Uint8Array): boolean {
    if (bytes.length <= MAX_COPIED_BYTES) {
      return this.#send(encodeRecord(DATA, bytes.length, bytes));
    }
    let hasRoom = true;
    for (let at = 0; at < bytes.length; at += MAX_RECORD_BYTES) {
      const part = bytes.subarray(at, at + MAX_RECORD_BYTES);
      this.#send(encodeRecord(DATA, part.length));
      hasRoom = this.#send(part);
    }
    return hasRoom;
  }

  #receive(chunk: Uint8Array): void {
    this.#watch?.received();
    if (this.#ack?.received()) this.#acknowledge();
    if (this.#records === undefined) this.#inbox.push(chunk);
    else if (!this.#records.push(chunk)) {
      return this.#fail(new ConnResetError("The peer sent a record of an unknown type"));
    }
    if (this.#inbox.bufferedBytes > READ_AHEAD_BYTES) this.#pause();
  }

  #acknowledge(): void {
    const socket = this.#socket;
    const isFlushed = this.#bare?.isFlushed ?? socket.writableLength === 0;
    if (this.#ack && socket.writable && isFlushed) this.#send(ACK);
  }

  /** A paused socket delivers no pings or acknowledgements, but a slow reader is no stall. */
  #pause(): void {
    this.#socket.pause();
    this.#whilePaused ??= setInterval(() => {
      this.#watch?.received();
      this.#acknowledge();
    }, ACK_DELAY_MS);
    this.#whilePaused.unref();
  }

  #resume(): void {
    if (this.#whilePaused === undefined || this.#inbox.bufferedBytes > READ_AHEAD_BYTES) return;
    clearInterval(this.#whilePaused);
    this.#whilePaused = undefined;
    this.#socket.resume();
  }

  #fail(error: ConnResetError): void {
    clearInterval(this.#whilePaused);
    this.#watch?.stop();
    this.#inbox.fail(error);
    this.#drained?.reject(error);
    this.#socket.destroy();
  }
}
