import type { Socket } from "node:net";
import { Inbox } from "../conn/inbox.ts";
import { LINGER_MS } from "../http2/protocol.ts";
import { type Conn, ConnResetError } from "../transport.ts";

const READ_AHEAD_BYTES = 256 * 1024;
const WRITTEN = Promise.resolve();

/**
 * A {@link Conn} over a dedicated socket. An abort may look like a clean end to the peer; RPC
 * treats both alike.
 */
export class SocketConn implements Conn {
  readonly remoteAddr: string;
  readonly #socket: Socket;
  readonly #inbox: Inbox;
  #drained: PromiseWithResolvers<void> | undefined;

  constructor(socket: Socket, remoteAddr: string) {
    this.remoteAddr = remoteAddr;
    this.#socket = socket;
    const inbox = this.#inbox = new Inbox({
      onTaken: () =>
        void (socket.isPaused() && this.#inbox.bufferedBytes <= READ_AHEAD_BYTES &&
          socket.resume()),
    });
    const lost = (cause: unknown) => {
      const error = new ConnResetError("The connection was lost", { cause });
      inbox.fail(error);
      this.#drained?.reject(error);
    };
    socket.setNoDelay(true);
    socket.on("end", () => inbox.end()).on("error", lost).on("close", lost);
    socket.on("drain", () => {
      this.#drained?.resolve();
      this.#drained = undefined;
    });
    socket.on("data", (chunk: Uint8Array) => {
      inbox.push(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length));
      if (inbox.bufferedBytes > READ_AHEAD_BYTES) socket.pause();
    });
    socket.resume();
  }

  read(): Promise<Uint8Array | undefined> {
    return this.#inbox.read();
  }

  /** The bytes must never change. */
  write(bytes: Uint8Array): Promise<void> {
    if (!this.#socket.writable) {
      return Promise.reject(new ConnResetError("The connection is closed"));
    }
    return this.#socket.write(bytes)
      ? WRITTEN
      : (this.#drained ??= Promise.withResolvers()).promise;
  }

  setReadDeadline(afterMs: number | undefined): void {
    this.#inbox.setDeadline(afterMs);
  }

  close(): Promise<void> {
    this.#inbox.shut(new ConnResetError("The connection is closed"));
    this.#socket.setTimeout(LINGER_MS, () => this.abort()).end(() => this.abort());
    return WRITTEN;
  }

  abort(): void {
    this.#inbox.shut(new ConnResetError("The connection is closed"));
    this.#socket.destroy();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
