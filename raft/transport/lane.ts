/**
 * One outbound stream to one member.
 *
 * @module
 */
import { microtask } from "../../kit/scheduling/microtask.ts";
import type { Clock } from "../../kit/clock.ts";
import { exponentialBackoffMs, withEqualJitter } from "../../kit/pure/backoff.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import { MAX_VERSION } from "../wire/frame.ts";
import type { OutgoingFrame } from "../wire/messages_codec.ts";
import { writesOf } from "./frames.ts";
import type { OpenStream } from "./open_stream.ts";

/** Counters shared by all lanes of a transport. */
export interface LaneCounts {
  framesSent: number;
  bytesSent: number;
  /** Frames dropped because the queue was full or the stream was unavailable or failed. */
  framesDropped: number;
  streamsOpened: number;
  streamsFailed: number;
}

/** Options of {@link Lane}. */
export interface LaneOptions {
  readonly clock: Clock;
  readonly random: Prng;
  readonly counts: LaneCounts;
  /** Opens the stream. */
  readonly open: (signal: AbortSignal) => Promise<OpenStream>;
  /** Called when the stream fails to open, breaks, or overflows its queue. */
  readonly failed: (error: unknown) => void;
  readonly maxQueuedBytes: number;
  /** The maximum time a write may block before the stream is aborted. */
  readonly writeTimeoutMs: number;
  readonly minBackoffMs: number;
  readonly maxBackoffMs: number;
}

/**
 * A byte-bounded send queue and its stream. Frames are dropped when the queue is full or the peer
 * is unreachable, since Raft tolerates message loss. Overflow drops the newest frame, because the
 * follower would reject appends that follow a gap.
 */
export class Lane {
  readonly #options: LaneOptions;
  #queue: OutgoingFrame[] = [];
  #queuedBytes = 0;
  #stream: OpenStream | undefined;
  #state: "idle" | "opening" | "open" | "writing" | "closed" = "idle";
  #flushing = false;
  #writingSince = 0;
  #retryAt = -Infinity;
  #failures = 0;
  #controller = new AbortController();
  /** The time of the last {@link send}. */
  usedAt: number;

  /** Creates a lane without a stream: the first frame, or {@link warm}, opens it. */
  constructor(options: LaneOptions) {
    this.#options = options;
    this.usedAt = options.clock.now();
  }

  /** The wire version that frames for this lane are encoded in. */
  get version(): number {
    return this.#stream?.version ?? MAX_VERSION;
  }

  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Whether a stream is open. */
  get isOpen(): boolean {
    return this.#state === "open" || this.#state === "writing";
  }

  /** The peer's storage ID, or `undefined` while no stream is open. */
  get storage(): string | undefined {
    return this.#stream?.storage;
  }

  /** Opens the stream if the lane is idle and its backoff has elapsed. */
  warm(): void {
    if (this.#state === "idle" && this.#options.clock.now() >= this.#retryAt) void this.#open();
  }

  /** Queues a frame for best-effort delivery. */
  send(frame: OutgoingFrame): void {
    if (this.#state === "closed") return;
    const { clock, counts, maxQueuedBytes, writeTimeoutMs } = this.#options;
    const now = this.usedAt = clock.now();
    if (this.#state === "idle" && now < this.#retryAt) {
      counts.framesDropped++;
      return;
    }
    const bytes = frame.head.length + frame.body.bytes.length;
    if (this.#queuedBytes > 0 && this.#queuedBytes + bytes > maxQueuedBytes) {
      counts.framesDropped++;
      if (this.#state === "writing" && now - this.#writingSince > writeTimeoutMs) {
        this.#fail(new Error(`The stream was blocked for ${writeTimeoutMs} ms`));
      } else this.#options.failed(new Error("The queue of the stream is full"));
      return;
    }
    this.#queue.push(frame);
    this.#queuedBytes += bytes;
    if (this.#state === "writing") {
      if (now - this.#writingSince > writeTimeoutMs) {
        this.#fail(new Error(`The stream was blocked for ${writeTimeoutMs} ms`));
      }
    } else if (this.#state === "idle") void this.#open();
    else if (this.#state === "open" && !this.#flushing) {
      this.#flushing = true;
      // Coalesce the frames of this driver turn.
      microtask(() => {
        this.#flushing = false;
        if (this.#state === "open") void this.#write();
      });
    }
  }

  /** Drops queued frames and resets the stream. */
  close(): void {
    if (this.#state === "closed") return;
    this.#drop();
    this.#state = "closed";
    this.#controller.abort(new Error("The transport is closed"));
    this.#stream?.conn.abort(new Error("The transport is closed"));
    this.#stream = undefined; // a write that completes later must not reopen the lane
  }

  async #open(): Promise<void> {
    this.#state = "opening";
    const controller = this.#controller;
    let stream: OpenStream;
    try {
      stream = await this.#options.open(controller.signal);
    } catch (error) {
      if (this.#controller === controller) this.#fail(error);
      return;
    }
    if (controller.signal.aborted) {
      stream.conn.abort(controller.signal.reason);
      return;
    }
    this.#options.counts.streamsOpened++;
    if (stream.version !== MAX_VERSION) this.#drop(); // the peer cannot decode the queued frames
    this.#stream = stream;
    this.#state = "open";
    void this.#listen(stream);
    void this.#write();
  }

  /** The stream is one-way, so any inbound frame ends it. */
  async #listen(stream: OpenStream): Promise<void> {
    let cause: unknown = new Error("The member ended the stream");
    try {
      if (await stream.reader.next() !== undefined) {
        cause = new Error("The peer sent data on a one-way stream");
      }
    } catch (error) {
      cause = error;
    }
    if (this.#stream === stream) this.#fail(cause);
  }

  async #write(): Promise<void> {
    const stream = this.#stream!;
    const { clock, counts } = this.#options;
    this.#state = "writing";
    try {
      while (this.#queue.length > 0) {
        const frames = this.#queue;
        const bytes = this.#queuedBytes;
        this.#queue = [];
        for (const write of writesOf(frames)) {
          this.#writingSince = clock.now();
          await stream.conn.write(write);
          if (this.#stream !== stream) return;
        }
        this.#queuedBytes -= bytes;
        counts.framesSent += frames.length;
        counts.bytesSent += bytes;
        this.#failures = 0;
      }
      this.#state = "open";
    } catch (error) {
      if (this.#stream === stream) this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    if (this.#state === "closed") return;
    const { clock, random, counts, minBackoffMs, maxBackoffMs } = this.#options;
    this.#stream?.conn.abort(error);
    this.#stream = undefined;
    this.#controller.abort(error); // also cancels a pending dial
    this.#controller = new AbortController();
    this.#drop();
    this.#state = "idle";
    const backoffMs = exponentialBackoffMs(minBackoffMs, this.#failures, maxBackoffMs);
    this.#retryAt = clock.now() + withEqualJitter(backoffMs, random());
    this.#failures = Math.min(this.#failures + 1, 16);
    counts.streamsFailed++;
    this.#options.failed(error);
  }

  #drop(): void {
    this.#options.counts.framesDropped += this.#queue.length;
    this.#queue = [];
    this.#queuedBytes = 0;
  }
}
