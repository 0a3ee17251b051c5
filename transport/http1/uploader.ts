import type { Clock } from "../../kit/clock.ts";
import { Queue } from "../../kit/pure/queue.ts";
import { ACK_DELAY_MS } from "../liveness/delayed_ack.ts";
import { UnreachableError } from "../transport.ts";
import { GONE, ID_HEADER, OFFSET_HEADER, PROBE_HEADER, UPLOAD_PATH } from "./protocol.ts";
import { BULK_BYTES, type Post, type PostOptions } from "./socket_pool.ts";
import { type Pace, type PlannedUpload, UploadPlan } from "./upload_plan.ts";

/** Enough to halve the longest upload down to the shortest. */
const MAX_FAILURES = 14;
/**
 * After this many uploads a connection keeps its socket. A new one would wait behind the clients that an
 * overloaded server has yet to accept, for longer than a lease.
 */
const STEADY_UPLOADS = 6;

/** Options of {@link Uploader}. */
export interface UploaderOptions {
  readonly id: string;
  readonly timeoutMs: number;
  /** The acceptor's limit for one upload of a slow connection, or 0 if it states none. */
  readonly maxHoldMs: number;
  readonly clock: Clock;
  readonly pace: () => Pace;
  readonly post: (request: PostOptions) => Post;
  /** Called for a record that should arrive within a round trip or two. */
  readonly expectAck: () => void;
  readonly onFailure: (cause: unknown) => void;
}

interface Upload {
  readonly planned: PlannedUpload;
  /** The body so far. It is kept until the response, to be sent again after a failure. */
  readonly chunks: Uint8Array[];
  remainingBytes: number;
  completedMs: number;
  post?: Post;
  cancelHold?: () => void;
}

/** Sends the dialler's records, in one POST at a time. */
export class Uploader {
  readonly #options: UploaderOptions;
  readonly #plan: UploadPlan;
  #queue = new Queue<Uint8Array>();
  /** The bytes in the queue and in the current upload. */
  #unacknowledgedBytes = 0;
  #offset = 0;
  #failures = 0;
  #uploads = 0;
  #upload: Upload | undefined;
  #flushed: PromiseWithResolvers<void> | undefined;
  /** The callbacks of {@link afterSent}, each with the offset at which its records end. */
  readonly #waiters = new Queue<{ readonly end: number; readonly callback: () => void }>();
  #isEnding = false;
  #isClosed = false;

  constructor(options: UploaderOptions) {
    this.#options = options;
    this.#plan = new UploadPlan(options.maxHoldMs);
  }

  send(record: Uint8Array): void {
    if (this.#isClosed) return;
    this.#plan.recordWrite(record.length, this.#options.clock.now());
    this.#append(record);
    // A server that buffers bodies stays silent until all of a large one has arrived.
    if (this.#unacknowledgedBytes <= BULK_BYTES) this.#options.expectAck();
  }

  /** Calls back once all records so far have reached a socket. Queued ones first wait for the current upload's response. */
  afterSent(callback: () => void): void {
    if (this.#isClosed) return;
    if (this.#upload === undefined) return callback();
    this.#waiters.push({ end: this.#offset + this.#unacknowledgedBytes, callback });
    this.#passWaiters(this.#upload);
  }

  /** Opens an upload ahead of any record while turns are slow, as a quiet connection's next record may be a vote. */
  prepare(): void {
    if (this.#upload !== undefined || this.#isEnding || this.#isClosed) return;
    if (this.#plan.holdsLong && this.#options.pace() === "slow") this.#append(new Uint8Array(1));
  }

  /** Resolves once the peer has all records, or this is closed. */
  flushed(): Promise<void> {
    this.#isEnding = true;
    if (this.#isClosed || this.#upload === undefined) return Promise.resolve();
    this.#pad();
    return (this.#flushed ??= Promise.withResolvers()).promise;
  }

  onProgress(probe: number): void {
    const upload = this.#upload;
    upload?.post?.recordProgress();
    if (upload?.planned.probe === probe && upload.remainingBytes > 0) this.#plan.recordStreaming();
  }

  close(): void {
    this.#isClosed = true;
    this.#upload?.cancelHold?.();
    this.#upload?.post?.cancel();
    this.#flushed?.resolve();
  }

  #append(bytes: Uint8Array): void {
    this.#queue.push(bytes);
    this.#unacknowledgedBytes += bytes.length;
    if (this.#upload === undefined) this.#start();
    else this.#fill(this.#upload);
  }

  /** An upload has room only while the queue is empty, so padding never falls inside a record. */
  #pad(): void {
    if (this.#upload?.remainingBytes) this.#append(new Uint8Array(this.#upload.remainingBytes));
  }

  #fill(upload: Upload): void {
    const queue = this.#queue;
    while (upload.remainingBytes > 0 && queue.size > 0) {
      let bytes = queue.at(0)!;
      if (bytes.length > upload.remainingBytes) {
        queue.set(0, bytes.subarray(upload.remainingBytes));
        bytes = bytes.subarray(0, upload.remainingBytes);
      } else queue.shift();
      upload.chunks.push(bytes);
      upload.post?.write(bytes);
      if ((upload.remainingBytes -= bytes.length) === 0) {
        upload.completedMs = this.#options.clock.now();
      }
    }
  }

  #start(): void {
    const { id, timeoutMs, clock, pace, post, onFailure } = this.#options;
    const planned = this.#plan.next(this.#unacknowledgedBytes, clock.now(), pace());
    const { length, probe } = planned;
    const upload: Upload = { planned, chunks: [], remainingBytes: length, completedMs: 0 };
    this.#fill(this.#upload = upload);
    const headers = `${ID_HEADER}: ${id}\r\n${OFFSET_HEADER}: ${this.#offset}\r\n` +
      (probe > 0 ? `${PROBE_HEADER}: ${probe}\r\n` : "");
    const end = (outcome: number | Error) => this.#end(upload, outcome);
    try {
      const { chunks } = upload;
      const isSteady = ++this.#uploads > STEADY_UPLOADS;
      upload.post = post({
        path: UPLOAD_PATH,
        owner: id,
        isSteady,
        headers,
        chunks,
        length,
        timeoutMs,
        end,
      });
    } catch (error) {
      return onFailure(error);
    }
    this.#passWaiters(upload);
    if (this.#flushed !== undefined) this.#pad();
    this.#hold(upload, clock.now());
  }

  /** Lets those wait for the socket whose records end in this upload. */
  #passWaiters({ planned, post }: Upload): void {
    const waiters = this.#waiters;
    while (waiters.size > 0 && waiters.at(0)!.end <= this.#offset + planned.length) {
      const { callback } = waiters.shift()!;
      post?.afterSent(callback);
    }
  }

  /** Keeps an upload open. Single bytes of padding make the acceptor report progress, without which it counts as stalled. */
  #hold(upload: Upload, startMs: number): void {
    if (upload.remainingBytes === 0) return;
    const { clock, pace } = this.#options;
    const { holdMs, maxHoldMs = holdMs } = upload.planned;
    upload.cancelHold = clock.setTimer(Math.min(holdMs, ACK_DELAY_MS), () => {
      // Slow turns may just have begun, and the next upload would then take several of them.
      if (clock.now() >= startMs + (pace() === "normal" ? holdMs : maxHoldMs)) return this.#pad();
      if (upload.remainingBytes > 0) this.#append(new Uint8Array(1));
      this.#hold(upload, startMs);
    });
  }

  #end(upload: Upload, outcome: number | Error): void {
    upload.cancelHold?.();
    this.#upload = undefined;
    // The acceptor has ended its response, whose last records may still be on their way. If its
    // host has rebooted instead, the response stalls, which ends the connection.
    if (outcome === GONE) return this.close();
    if (outcome !== 200 || upload.remainingBytes > 0) return this.#retry(upload, outcome);
    this.#failures = 0;
    this.#offset += upload.planned.length;
    this.#unacknowledgedBytes -= upload.planned.length;
    this.#plan.recordRoundTrip(this.#options.clock.now() - upload.completedMs);
    if (this.#queue.size > 0) return this.#start();
    this.#flushed?.resolve();
    this.#flushed = undefined;
  }

  #retry({ planned, chunks, remainingBytes }: Upload, outcome: number | Error): void {
    if (outcome instanceof UnreachableError || ++this.#failures > MAX_FAILURES) {
      return this.#options.onFailure(
        typeof outcome === "number" ? new Error(`an upload got status ${outcome}`) : outcome,
      );
    }
    const later = this.#queue.slice(0, this.#queue.size);
    this.#queue = new Queue();
    for (const bytes of [...chunks, ...later]) this.#queue.push(bytes);
    this.#plan.recordFailure(planned, this.#options.clock.now(), remainingBytes);
    this.#start();
  }
}
