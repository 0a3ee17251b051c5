/**
 * Shares each polling round among all readers.
 *
 * @module
 */
import { abortable } from "@std/async";
import type { Clock } from "../kit/clock.ts";
import { pause } from "../kit/scheduling/clock_waits.ts";
import type { Status } from "./status.ts";

/** The shortest interval between rounds. */
const MIN_GAP_MS = 200;
/** The interval between stream updates. */
const STREAM_GAP_MS = 1_000;
export const MAX_STREAMS = 100;

/** Options of {@link Feed}. */
export interface FeedOptions {
  readonly read: () => Promise<Status>;
  /** Ends all streams and all waiting. */
  readonly ended: AbortSignal;
  readonly clock: Clock;
}

/** Reads the status on demand only. */
export class Feed {
  readonly #options: FeedOptions;
  readonly #streams = new Set<ReadableStreamDefaultController>();
  #next: Promise<Status> | undefined;
  #tick: Promise<Status> | undefined;
  #readMs = -Infinity;

  constructor(options: FeedOptions) {
    this.#options = options;
    options.ended.addEventListener("abort", () => {
      for (const stream of this.#streams) this.#close(stream);
    });
  }

  /** Whether no further stream may be opened. */
  get isFull(): boolean {
    return this.#streams.size >= MAX_STREAMS;
  }

  /** The status at the end of the round that is under way, or of the next one. */
  next(): Promise<Status> {
    return this.#next ??= this.#after(MIN_GAP_MS).then(() => {
      const { clock, read, ended } = this.#options;
      this.#readMs = clock.now();
      return abortable(read(), ended);
    }).finally(() => this.#next = undefined);
  }

  /** Server-sent events: one at once, then one a second. A slow reader skips some. @param dataOf Makes one line. */
  stream(dataOf: (status: Status) => string): ReadableStream<Uint8Array> {
    let own: ReadableStreamDefaultController | undefined;
    return new ReadableStream(
      {
        pull: async (stream) => {
          if (own === undefined && this.isFull) return stream.close(); // many came at once
          const coming = own === undefined ? this.next() : this.#nextTick();
          this.#streams.add(own = stream);
          try {
            const text = `data: ${dataOf(await coming)}\n\n`;
            if (this.#streams.has(stream)) stream.enqueue(new TextEncoder().encode(text));
          } catch {
            this.#close(stream); // the reader reconnects and gets the error
          }
        },
        cancel: () => void this.#streams.delete(own!),
      },
      { highWaterMark: 0 },
    ); // a body that nobody reads, as that for HEAD, uses no stream slot
  }

  #nextTick(): Promise<Status> {
    return this.#tick ??= this.#after(STREAM_GAP_MS).then(() => this.next())
      .finally(() => this.#tick = undefined);
  }

  #close(stream: ReadableStreamDefaultController): void {
    if (this.#streams.delete(stream)) stream.close();
  }

  /** Waits until the last round is `gapMs` old. */
  async #after(gapMs: number): Promise<void> {
    const { clock, ended } = this.#options;
    ended.throwIfAborted();
    const leftMs = this.#readMs + gapMs - clock.now();
    if (leftMs <= 0) return;
    await pause(clock, leftMs, ended);
  }
}
