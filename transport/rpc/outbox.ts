import { microtask } from "../../kit/scheduling/microtask.ts";
import { joined } from "../../kit/pure/joined.ts";
import { Queue } from "../../kit/pure/queue.ts";
import { afterSent, WRITTEN } from "../conn/consume.ts";
import type { Conn } from "../../transport/transport.ts";

/** The largest write. A large message is thus encrypted as the peer takes it, and never copied whole. */
export const SLICE_BYTES: number = 1024 * 1024;
const BACKLOG_BYTES = 32 * 1024 * 1024;
const MAX_UNWRITTEN_BYTES = 512 * 1024 * 1024;

/** Writes to a stream. Bytes that arrive during one write leave together in the next. */
export class Outbox {
  /** The number of writes of {@link SLICE_BYTES} that the stream has taken. */
  writtenSlices: number = 0;
  readonly #conn: Promise<Conn>;
  readonly #failed: (error: unknown) => void;
  readonly #frames = new Queue<Uint8Array>();
  readonly #waiters = new Queue<{ readonly untilBytes: number; readonly callback: () => void }>();
  #connected: Conn | undefined;
  #isWriting = false;
  #writtenBytes = 0;
  #unwrittenBytes = 0;

  /** @param failed Called when a write fails, or the peer has stopped reading. */
  constructor(conn: Promise<Conn>, failed: (error: unknown) => void) {
    this.#conn = conn;
    this.#failed = failed;
  }

  /** Whether the peer reads too slowly: senders should hold back. */
  get isBacklogged(): boolean {
    return this.#unwrittenBytes > BACKLOG_BYTES;
  }

  get unwrittenBytes(): number {
    return this.#unwrittenBytes;
  }

  push(frame: Uint8Array): void {
    if ((this.#unwrittenBytes += frame.length) > MAX_UNWRITTEN_BYTES) {
      return microtask(() => this.#failed(new Error("The peer has stopped reading")));
    }
    const last = this.#frames.at(this.#frames.size - 1);
    // The flushes of one turn mostly lie side by side in a slab, and then need no copy.
    if (last?.buffer === frame.buffer && last.byteOffset + last.length === frame.byteOffset) {
      this.#frames.pop();
      frame = new Uint8Array(last.buffer, last.byteOffset, last.length + frame.length);
    }
    this.#frames.push(frame);
    if (!this.#isWriting) this.#schedule();
  }

  /** Calls back once the stream's socket has taken all bytes so far, and never if it fails first. */
  afterWrite(callback: () => void): void {
    if (!this.#isWriting) afterSent(this.#connected, callback);
    else this.#waiters.push({ untilBytes: this.#writtenBytes + this.#unwrittenBytes, callback });
  }

  /** Writes without waiting for a microtask, which an exiting process never runs. */
  writeNow(): void {
    if (this.#connected === undefined || this.#frames.size === 0) return;
    const bytes = this.#take(Infinity);
    this.#connected.write(bytes).then(() => this.#count(bytes.length), this.#failed);
  }

  /** Writes in a microtask, so that all flushes of this one leave together. */
  #schedule(): void {
    this.#isWriting = true;
    this.#conn.then(this.#write, this.#stop);
  }

  readonly #write = (conn: Conn): void => {
    this.#connected = conn;
    try {
      while (this.#frames.size > 0) {
        const bytes = this.#take(SLICE_BYTES);
        const { length } = bytes;
        const written = conn.write(bytes);
        if (written !== WRITTEN) {
          return void written.then(() => (this.#count(length), this.#write(conn)), this.#stop);
        }
        this.#count(length);
      }
      this.#isWriting = false;
    } catch (error) {
      this.#stop(error);
    }
  };

  #take(maxBytes: number): Uint8Array {
    const frames = this.#frames, parts: Uint8Array[] = [];
    for (let room = maxBytes; room > 0 && frames.size > 0; room -= parts.at(-1)!.length) {
      const frame = frames.at(0)!;
      parts.push(frame.length <= room ? frames.shift() : frame.subarray(0, room));
      if (frame.length > room) frames.set(0, frame.subarray(room));
    }
    return joined(parts);
  }

  #count(bytes: number): void {
    if (this.#unwrittenBytes > MAX_UNWRITTEN_BYTES) return;
    this.#unwrittenBytes -= bytes;
    this.#writtenBytes += bytes;
    if (bytes >= SLICE_BYTES) this.writtenSlices++;
    const waiters = this.#waiters;
    while (waiters.size > 0 && waiters.at(0)!.untilBytes <= this.#writtenBytes) {
      afterSent(this.#connected, waiters.shift().callback);
    }
  }

  readonly #stop = (error: unknown): void => {
    this.#failed(error);
    this.#isWriting = false;
  };
}
