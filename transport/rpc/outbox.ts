import { microtask } from "../../kit/scheduling/microtask.ts";
import { joined } from "../../kit/pure/joined.ts";
import { afterSent, WRITTEN } from "../conn/consume.ts";
import type { Conn } from "../../transport/transport.ts";

const BACKLOG_BYTES = 32 * 1024 * 1024;
const MAX_UNWRITTEN_BYTES = 512 * 1024 * 1024;

/** Writes to a stream. Bytes that arrive during one write leave together in the next. */
export class Outbox {
  readonly #conn: Promise<Conn>;
  readonly #failed: (error: unknown) => void;
  #frames: Uint8Array[] = [];
  #connected: Conn | undefined;
  /** The callbacks that wait for `#frames`, and for the write in progress. */
  #awaitingFrames: (() => void)[] = [];
  #awaitingWrite: (() => void)[] = [];
  #isWriting = false;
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
    const last = this.#frames.at(-1);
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
    else (this.#frames.length > 0 ? this.#awaitingFrames : this.#awaitingWrite).push(callback);
  }

  /** Writes without waiting for a microtask, which an exiting process never runs. */
  writeNow(): void {
    if (this.#connected === undefined || this.#frames.length === 0) return;
    const bytes = joined(this.#frames.splice(0));
    this.#unwrittenBytes -= bytes.length;
    this.#connected.write(bytes).catch(this.#failed);
  }

  /** Writes in a microtask, so that all flushes of this one leave together. */
  #schedule(): void {
    this.#isWriting = true;
    this.#conn.then(this.#write, this.#stop);
  }

  readonly #write = (conn: Conn): void => {
    this.#connected = conn;
    try {
      while (this.#frames.length > 0) {
        const bytes = joined(this.#frames);
        const { length } = bytes;
        this.#frames = [];
        if (this.#awaitingFrames.length > 0) this.#awaitingWrite = this.#awaitingFrames.splice(0);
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

  #count(writtenBytes: number): void {
    if (this.#unwrittenBytes <= MAX_UNWRITTEN_BYTES) this.#unwrittenBytes -= writtenBytes;
    if (this.#awaitingWrite.length === 0) return;
    for (const callback of this.#awaitingWrite.splice(0)) afterSent(this.#connected, callback);
  }

  readonly #stop = (error: unknown): void => {
    this.#failed(error);
    this.#isWriting = false;
  };
}
