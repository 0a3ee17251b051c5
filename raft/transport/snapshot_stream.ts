/**
 * The sending and receiving sides of a snapshot transfer.
 *
 * @module
 */
import type { Clock } from "../../kit/clock.ts";
import { messageOf } from "../../kit/pure/words.ts";
import { pause } from "../../kit/scheduling/clock_waits.ts";
import type { NodeId } from "../core/entry.ts";
import type { SnapshotSink, SnapshotSource } from "../log_store.ts";
import type { SnapshotMessage } from "../core/message.ts";
import { EMPTY_BODY } from "../wire/frame.ts";
import {
  decodeSnapshotBegin,
  decodeSnapshotPart,
  decodeSnapshotReply,
  encodeSnapshotBegin,
  encodeSnapshotChunk,
  encodeSnapshotEnd,
  encodeSnapshotReply,
  type SnapshotReply,
} from "../wire/snapshot_codec.ts";
import { Watchdog, writesOf } from "./frames.ts";
import type { OpenStream } from "./open_stream.ts";

/** The maximum chunk size on the wire. */
export const SNAPSHOT_CHUNK_BYTES: number = 64 * 1024;

/**
 * Maximum unacknowledged bytes. All streams of an HTTP/2 session share a window as small as 1 MiB.
 * A slow receiver must not exhaust it and block heartbeats.
 */
const WINDOW_BYTES = 512 * 1024;

/** Bytes between acknowledgements. */
const ACK_INTERVAL_BYTES = 128 * 1024;

/** Timeouts shared by both sides. */
export interface SnapshotTimeouts {
  readonly clock: Clock;
  /** The idle timeout. */
  readonly silenceTimeoutMs: number;
  /** The timeout for the receiver to make the snapshot durable. */
  readonly installTimeoutMs: number;
}

/** Options of {@link sendSnapshot}. */
export interface SendSnapshotOptions extends SnapshotTimeouts {
  readonly message: SnapshotMessage;
  /** Reads the state from an offset. */
  readonly read: (offset: number) => Promise<SnapshotSource>;
  /** The rate limit, or `Infinity`. */
  readonly maxBytesPerSecond: number;
  /** Called with the size of each chunk sent. */
  readonly onSent?: (bytes: number) => void;
}

/**
 * Sends a snapshot and ends the stream. Resolves once the snapshot is durable on the receiver.
 *
 * @throws {Error} When the transfer fails. A retry may resume it.
 */
export async function sendSnapshot(
  stream: OpenStream,
  options: SendSnapshotOptions,
): Promise<void> {
  const { conn, version } = stream;
  const { clock, message, silenceTimeoutMs, installTimeoutMs, onSent } = options;
  const watchdog = new Watchdog(
    clock,
    silenceTimeoutMs,
    () => conn.abort(new Error(`The receiver did not respond for ${silenceTimeoutMs} ms`)),
  );
  const receiver = new Receiver(stream, () => watchdog.feed());
  let source: SnapshotSource | undefined;
  try {
    source = await options.read(0);
    const { digest } = source;
    await conn.write(encodeSnapshotBegin({ message, ...digest }, version));
    let sent = await receiver.offset();
    if (sent === undefined) return; // the receiver already has it
    if (sent > 0) {
      await source.close();
      source = await options.read(Math.min(sent, digest.sizeBytes));
    }
    const limiter = new RateLimiter(clock, options.maxBytesPerSecond);
    for await (const block of source) {
      for (let at = 0; at < block.length; at += SNAPSHOT_CHUNK_BYTES) {
        const bytes = block.subarray(at, at + SNAPSHOT_CHUNK_BYTES);
        await receiver.waitForWindow(sent + bytes.length);
        for (const write of writesOf([encodeSnapshotChunk(bytes, version)])) {
          await conn.write(write);
        }
        watchdog.feed();
        sent += bytes.length;
        onSent?.(bytes.length);
        await limiter.spend(bytes.length);
        watchdog.feed();
      }
    }
    watchdog.stop();
    await conn.write(encodeSnapshotEnd(version));
    const installWatchdog = new Watchdog(
      clock,
      installTimeoutMs,
      () =>
        conn.abort(
          new Error(`The receiver did not store the snapshot within ${installTimeoutMs} ms`),
        ),
    );
    await receiver.installed.finally(() => installWatchdog.stop());
  } catch (error) {
    // A receiver stops reading when it rejects, so its reason explains the failed write.
    throw receiver.refusal ?? error;
  } finally {
    watchdog.stop();
    await source?.close();
    conn.abort();
  }
}

/** Tracks the receiver's responses during a transfer. */
class Receiver {
  /** Resolves once the snapshot is durable on the receiver, and rejects if the transfer fails. */
  readonly installed: Promise<void>;
  /** The reason the transfer failed. */
  refusal: Error | undefined;
  readonly #startOffset = Promise.withResolvers<number | undefined>();
  #acknowledged = 0;
  #wake: PromiseWithResolvers<void> | undefined;

  constructor(stream: OpenStream, onResponse: () => void) {
    this.installed = this.#listen(stream, onResponse);
    this.installed.then(() => this.#startOffset.resolve(undefined), (error) => {
      this.refusal = error;
      this.#startOffset.reject(error);
      this.#wake?.resolve();
    });
    this.#startOffset.promise.catch(() => {}); // a write may fail before this is awaited
  }

  /** Returns the offset to resume from, or `undefined` if the receiver has the snapshot. */
  offset(): Promise<number | undefined> {
    return this.#startOffset.promise;
  }

  /** Waits until the window reaches `offset`. @throws {Error} When the receiver rejects. */
  async waitForWindow(offset: number): Promise<void> {
    while (this.refusal === undefined && offset - this.#acknowledged > WINDOW_BYTES) {
      this.#wake = Promise.withResolvers();
      await this.#wake.promise;
    }
    if (this.refusal !== undefined) throw this.refusal;
  }

  async #listen({ reader, version }: OpenStream, onResponse: () => void): Promise<void> {
    for (;;) {
      const frame = await reader.next();
      if (frame === undefined) throw new Error("The receiver closed the stream");
      const reply = decodeSnapshotReply(frame, version);
      onResponse();
      if (reply.type === "installed") return;
      if (reply.type === "refused") throw new Error(`The receiver refused: ${reply.detail}`);
      this.#acknowledged = reply.offset;
      this.#startOffset.resolve(reply.offset);
      this.#wake?.resolve();
    }
  }
}

/** The destination of an incoming snapshot. */
export type SnapshotDestination =
  /** Write the snapshot to `sink`. */
  | { readonly type: "sink"; readonly sink: SnapshotSink }
  /** This node already has the snapshot's state. */
  | { readonly type: "held" }
  /** This node cannot accept a snapshot now. */
  | { readonly type: "refused"; readonly detail: string };

/** Options of {@link receiveSnapshot}. */
export interface ReceiveSnapshotOptions extends SnapshotTimeouts {
  readonly from: NodeId;
  readonly to: NodeId;
  /** Chooses the snapshot's destination. */
  readonly begin: (message: SnapshotMessage) => Promise<SnapshotDestination>;
  /** Called once the snapshot is durable. */
  readonly onDurable: (message: SnapshotMessage) => void;
  /** Called with the size of each chunk received. */
  readonly onReceived?: (bytes: number) => void;
}

/**
 * Receives a snapshot from an inbound stream, and ends the stream.
 *
 * @returns The error if the transfer failed. Partial data is kept so that a retry can resume.
 * @throws {Error} When the stream has no valid begin frame.
 */
export async function receiveSnapshot(
  { conn, reader, version }: OpenStream,
  options: ReceiveSnapshotOptions,
): Promise<Error | undefined> {
  const { from, to, silenceTimeoutMs } = options;
  const reply = async (response: SnapshotReply) => {
    const head = encodeSnapshotReply(response, version);
    for (const write of writesOf([{ head, body: EMPTY_BODY }])) await conn.write(write);
  };
  conn.setReadDeadline(silenceTimeoutMs);
  const frame = await reader.next();
  if (frame === undefined) throw new Error("The sender closed the stream");
  const { message, sizeBytes, sha256 } = decodeSnapshotBegin(frame, { from, to, version });
  const intake = await options.begin(message);
  if (intake.type !== "sink") {
    if (intake.type === "held") options.onDurable(message);
    await reply(intake.type === "held" ? { type: "installed" } : intake);
    await conn.close();
    return undefined;
  }
  const { sink } = intake;
  let isComplete = false;
  let acknowledged = sink.offset;
  try {
    await reply({ type: "continue", offset: acknowledged });
    while (!isComplete) {
      conn.setReadDeadline(silenceTimeoutMs);
      const frames = await reader.batch();
      if (frames === undefined) throw new Error("The sender closed the stream");
      for (const partFrame of frames) {
        const part = decodeSnapshotPart(partFrame, version);
        if (isComplete) throw new Error("The sender sent data after the end of the snapshot");
        if (part.type === "end") {
          isComplete = true;
          continue;
        }
        if (sink.offset + part.bytes.length > sizeBytes) {
          throw new Error("The sender sent more than it announced");
        }
        await sink.write(part.bytes);
        options.onReceived?.(part.bytes.length);
        if (sink.offset - acknowledged >= ACK_INTERVAL_BYTES) {
          acknowledged = sink.offset;
          await reply({ type: "continue", offset: acknowledged });
        }
      }
    }
    conn.setReadDeadline(undefined);
    await sink.commit({ sizeBytes, sha256 });
  } catch (error) {
    if (isComplete) await sink.abort();
    else await sink.suspend();
    const detail = messageOf(error);
    await reply({ type: "refused", detail }).catch(() => {});
    await conn.close();
    return error instanceof Error ? error : new Error(detail);
  }
  options.onDurable(message);
  await reply({ type: "installed" });
  await conn.close();
  return undefined;
}

/** Limits throughput, sleeping only for delays that a timer can resolve. */
class RateLimiter {
  readonly #clock: Clock;
  readonly #bytesPerMs: number;
  #from: number;
  #spent = 0;

  constructor(clock: Clock, maxBytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerMs = maxBytesPerSecond / 1_000;
    this.#from = clock.now();
  }

  /** Charges `bytes` and waits until the rate is within the limit. */
  async spend(bytes: number): Promise<void> {
    this.#spent += bytes;
    const aheadMs = this.#from + this.#spent / this.#bytesPerMs - this.#clock.now();
    if (aheadMs < 10) {
      // Idle time earns no burst credit.
      if (aheadMs < -100) {
        this.#from = this.#clock.now();
        this.#spent = 0;
      }
      return;
    }
    await pause(this.#clock, aheadMs);
  }
}
