import { Buffer } from "node:buffer";
import { encodeFrame, FrameReader } from "../frame.ts";
import type { Conn } from "../transport.ts";

const BYTES = 0, JSON_TEXT = 1;
const MAX_CHUNK_BYTES = 1024 * 1024;

/** Sends and receives bytes, which may arrive in smaller chunks, and control messages in JSON. */
export class MessageStream<M> {
  readonly #conn: Conn;
  readonly #reader = new FrameReader({ maxFrameBytes: MAX_CHUNK_BYTES + 1 });
  readonly #received: Uint8Array[] = [];
  #sent: Promise<void> = Promise.resolve();

  constructor(conn: Conn) {
    this.#conn = conn;
  }

  /** Resolves when the peer can take more. Messages keep their order. */
  send(message: M | Uint8Array): Promise<void> {
    const write = (tag: number, bytes: Uint8Array) =>
      this.#conn.write(encodeFrame(Buffer.concat([Buffer.of(tag), bytes])));
    return this.#sent = this.#sent.then(async () => {
      if (!ArrayBuffer.isView(message)) {
        return await write(JSON_TEXT, Buffer.from(JSON.stringify(message)));
      }
      for (let at = 0; at < message.length; at += MAX_CHUNK_BYTES) {
        await write(BYTES, message.subarray(at, at + MAX_CHUNK_BYTES));
      }
    });
  }

  /** @throws {Error} When the stream has ended or is malformed. */
  async receive(): Promise<M | Uint8Array> {
    while (this.#received.length === 0) {
      if (this.#reader.failure !== undefined) throw this.#reader.failure;
      const chunk = await this.#conn.read();
      if (chunk === undefined) throw new Error("the connection has ended");
      for (const frame of this.#reader.push(chunk)) this.#received.push(frame);
    }
    const frame = this.#received.shift()!;
    if (frame[0] === BYTES) return frame.subarray(1);
    return Object(JSON.parse(new TextDecoder().decode(frame.subarray(1))));
  }
}
