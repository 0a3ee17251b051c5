/**
 * Reads and writes frames on a connection.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import { joined } from "../../kit/pure/joined.ts";
import { type Conn, ConnResetError } from "../../transport/transport.ts";
import { type Frame, FrameAssembler, type FrameAssemblerOptions } from "../wire/frame.ts";
import type { OutgoingFrame } from "../wire/messages_codec.ts";

/** Reassembles frames from a connection's chunks. */
export class FrameReader {
  readonly #conn: Conn;
  readonly #assembler: FrameAssembler;
  #waiting: readonly Frame[] = [];
  #next = 0;

  constructor(conn: Conn, options: FrameAssemblerOptions = {}) {
    this.#conn = conn;
    this.#assembler = new FrameAssembler(options);
  }

  /**
   * Returns all available frames, waiting for at least one, or `undefined` at end of stream.
   *
   * @throws {DecodeError} When a frame is malformed.
   * @throws {ConnResetError} When the stream was reset, or ended inside a frame.
   */
  async batch(): Promise<readonly Frame[] | undefined> {
    if (this.#next < this.#waiting.length) {
      const rest = this.#waiting.slice(this.#next);
      this.#waiting = [];
      this.#next = 0;
      return rest;
    }
    for (;;) {
      const chunk = await this.#conn.read();
      if (chunk === undefined) {
        if (this.#assembler.between) return undefined;
        throw new ConnResetError("The stream ended inside a frame");
      }
      if (!ArrayBuffer.isView(chunk)) {
        throw new TypeError("Cannot read a frame as the transport must yield a Uint8Array");
      }
      const frames = this.#assembler.push(chunk);
      if (frames.length > 0) return frames;
    }
  }

  /** Returns the next frame, or `undefined` at end of stream. Throws like {@link batch}. */
  async next(): Promise<Frame | undefined> {
    if (this.#next === this.#waiting.length) {
      this.#waiting = await this.batch() ?? [];
      this.#next = 0;
    }
    return this.#waiting[this.#next++];
  }
}

/** Buffers up to this size are copied so that adjacent ones share a write. */
const MAX_COALESCED_BYTES = 32 * 1024;
const MAX_WRITE_BYTES = 256 * 1024;

/**
 * Converts frames to writes. Small frames are coalesced; large bodies are split without copying.
 *
 * @param frames Whole frames, in order.
 */
export function* writesOf(frames: Iterable<OutgoingFrame>): Generator<Uint8Array> {
  let small: Uint8Array[] = [];
  let smallBytes = 0;
  for (const { head, body } of frames) {
    for (const buffer of [head, body.bytes]) {
      if (buffer.length === 0) continue;
      const large = buffer.length > MAX_COALESCED_BYTES;
      if (smallBytes > 0 && (large || smallBytes + buffer.length > MAX_WRITE_BYTES)) {
        yield joined(small);
        small = [];
        smallBytes = 0;
      }
      if (large) {
        for (let at = 0; at < buffer.length; at += MAX_WRITE_BYTES) {
          yield buffer.subarray(at, at + MAX_WRITE_BYTES);
        }
      } else {
        small.push(buffer);
        smallBytes += buffer.length;
      }
    }
  }
  if (smallBytes > 0) yield joined(small);
}

/** Calls `onTimeout` after `afterMs` without activity. */
export class Watchdog {
  readonly #clock: Clock;
  readonly #afterMs: number;
  readonly #onTimeout: () => void;
  #fedAt: number;
  #cancel: () => void = () => {};

  constructor(clock: Clock, afterMs: number, onTimeout: () => void) {
    this.#clock = clock;
    this.#afterMs = afterMs;
    this.#onTimeout = onTimeout;
    this.#fedAt = clock.now();
    this.#arm(afterMs);
  }

  /** Records activity. */
  feed(): void {
    this.#fedAt = this.#clock.now();
  }

  stop(): void {
    this.#cancel();
  }

  #arm(afterMs: number): void {
    this.#cancel = this.#clock.setTimer(afterMs, () => {
      const remainingMs = this.#fedAt + this.#afterMs - this.#clock.now();
      if (remainingMs > 0) this.#arm(remainingMs);
      else this.#onTimeout();
    });
  }
}
