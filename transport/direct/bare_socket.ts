/**
 * Reads and writes a TCP socket past its `Readable` and `Writable`, which cost a buffer, a tick and
 * much bookkeeping for each small message. They still handle pauses, backlogs, ends and errors.
 *
 * Both shortcuts rest on internals of `node:net`, which Deno shares with Node. A socket that lacks
 * them is used as a plain stream.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import type { Socket } from "node:net";

const READ_BYTES = 64 * 1024;
const REPLACEABLE = ["write", "_write", "_writeGeneric", "push", "_read"];

interface Internals {
  readonly encrypted?: boolean;
  readonly _handle?: { useUserBuffer?(buffer: Uint8Array): void } | null;
  [key: symbol]: unknown;
}

/** The shortcuts of one socket. */
export class BareSocket {
  readonly #socket: Socket;
  readonly #onDrain: () => void;
  #isWriting = false;
  #isCorked = false;

  private constructor(socket: Socket, onDrain: () => void) {
    this.#socket = socket;
    this.#onDrain = onDrain;
  }

  /**
   * Turns on the `onread` option, which `node:net` offers only for sockets that it dials. The socket
   * then emits no `data`.
   *
   * @param onRead Gets bytes that the next read overwrites.
   * @param onDrain Called when a write that found no room has ended, and the socket owes no `drain`.
   * @returns `undefined` if the socket must remain a plain stream.
   */
  static of(
    socket: Socket,
    onRead: (bytes: Uint8Array) => void,
    onDrain: () => void,
  ): BareSocket | undefined {
    if ("Bun" in globalThis) return undefined;
    // Mocks such as nock replace these methods, and pass the traffic through a second socket.
    if (REPLACEABLE.some((name) => Object.hasOwn(socket, name))) return undefined;
    const internals = socket as unknown as Internals;
    const [bufferKey, callbackKey] = ["kBuffer", "kBufferCb"].map((name) =>
      Object.getOwnPropertySymbols(socket).find(({ description }) => description === name)
    );
    if (
      internals.encrypted || internals._handle?.useUserBuffer === undefined ||
      bufferKey === undefined || callbackKey === undefined || socket.readableLength > 0
    ) return undefined;
    const { buffer } = Buffer.allocUnsafeSlow(READ_BYTES);
    internals._handle.useUserBuffer(internals[bufferKey] = new Uint8Array(buffer));
    internals[callbackKey] = (length: number) => onRead(new Uint8Array(buffer, 0, length));
    return new BareSocket(socket, onDrain);
  }

  /** Whether the kernel has taken all that was written. */
  get isFlushed(): boolean {
    return !this.#isWriting && this.#socket.writableLength === 0;
  }

  /** Like the socket's `write()`. The bytes must never change. */
  write(bytes: Uint8Array): boolean {
    const socket = this.#socket;
    if (!this.isFlushed) return socket.write(bytes) && !this.#isWriting;
    this.#isWriting = true;
    socket._write(bytes, "buffer" as BufferEncoding, this.#written);
    if (!this.#isWriting) return true;
    // The kernel's buffer is full, so later writes wait in the `Writable`.
    this.#isCorked = true;
    socket.cork();
    return false;
  }

  readonly #written = (error?: Error | null): void => {
    const socket = this.#socket;
    this.#isWriting = false;
    if (error) return void socket.destroy(error);
    if (!this.#isCorked) return;
    this.#isCorked = false;
    socket.uncork();
    if (!socket.writableNeedDrain && !socket.destroyed) this.#onDrain();
  };
}
