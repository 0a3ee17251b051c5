import type { Context } from "hono";
import type { Counters } from "../_counters.ts";
import { remoteAddrOf } from "../http2/http_version.ts";
import { CONTENT_TYPE } from "../http2/protocol.ts";
import { ACK_DELAY_MS, DelayedAck } from "../liveness/delayed_ack.ts";
import {
  BODY_CONSUMED,
  GONE,
  HEARTBEAT_MS,
  HOLD_HEADER,
  ID_HEADER,
  LONG_HOLD_MS,
  MAX_QUEUED_BYTES,
  MAX_UPLOAD_BYTES,
  OFFSET_HEADER,
  PROBE_HEADER,
  SEQUENCE_HEADER,
  SHORT_HOLD_MS,
} from "./protocol.ts";
import { RecordConn } from "./record_conn.ts";
import { encodeRecord, PADDING, PROGRESS } from "../conn/records.ts";
import { readBody, wasBodyRead } from "./request_body.ts";

/** The acceptor's end of one connection over HTTP/1.1. */
export class Accepted {
  readonly id: string = crypto.randomUUID();
  readonly conn: RecordConn;
  readonly response: Response;
  #body: ReadableStreamDefaultController<Uint8Array> | undefined;
  #previousBody: ReadableStreamDefaultController<Uint8Array> | undefined;
  #sequence = 0;
  #receivedBytes = 0;
  #isAckDue = false;
  #ackTimer: ReturnType<typeof setTimeout> | undefined;
  /** Responds to the current upload. */
  #respond: ((status: number) => void) | undefined;

  /** @param onRelease Called once, when the connection has ended. */
  constructor(c: Context, counters: Counters, onRelease: () => void) {
    const beat = () => this.#send(Uint8Array.of(PADDING));
    const heartbeat = setInterval(beat, HEARTBEAT_MS);
    heartbeat.unref();
    this.conn = new RecordConn(remoteAddrOf(c.req.raw, c.env), {
      send: (record) => this.#send(record),
      flushed: () => Promise.resolve(),
      release: () => {
        clearInterval(heartbeat);
        clearTimeout(this.#ackTimer);
        this.#body?.close();
        this.#respond?.(GONE);
        this.#body = this.#respond = undefined;
        onRelease();
      },
    }, counters);
    this.response = this.#openResponse();
  }

  /** Ends the current response, and returns the next. */
  rollOver(c: Context): Response {
    // The size is 0 once a closed stream is empty, so at most two responses hold records.
    if (
      Number(c.req.header(SEQUENCE_HEADER)) !== this.#sequence + 1 ||
      this.#previousBody?.desiredSize
    ) {
      return new Response(null, { status: 409 });
    }
    this.#sequence++;
    this.#previousBody = this.#body;
    this.#body?.close();
    return this.#openResponse();
  }

  #openResponse(): Response {
    const sequence = this.#sequence;
    const body = new ReadableStream<Uint8Array>(
      {
        start: (controller) => void (this.#body = controller),
        cancel: (reason) => {
          if (sequence === this.#sequence) this.#body = undefined;
          this.conn.disconnect(reason);
        },
      },
      { highWaterMark: MAX_QUEUED_BYTES, size: (chunk) => chunk.length },
    );
    this.#send(Uint8Array.of(PADDING)); // Bun sends the headers with the first byte
    // These keep `etag()`, `compress()` and nginx from waiting for the end of the body.
    const headers = {
      etag: '"stream"',
      "cache-control": "no-transform",
      "x-accel-buffering": "no",
    };
    return new Response(body, {
      headers: {
        ...headers,
        "content-type": CONTENT_TYPE,
        [ID_HEADER]: this.id,
        [HOLD_HEADER]: String("Deno" in globalThis ? LONG_HOLD_MS : SHORT_HOLD_MS),
        [SEQUENCE_HEADER]: String(sequence),
      },
    });
  }

  /**
   * Reads an upload and resolves to its status. It supersedes any earlier upload, which the dialler
   * has abandoned.
   */
  upload(c: Context): Promise<number> {
    const length = Number(c.req.header("content-length"));
    let offset = Number(c.req.header(OFFSET_HEADER));
    let probe = Number(c.req.header(PROBE_HEADER));
    const endOffset = offset + length;
    const isValid = Number.isInteger(offset) && offset >= 0 && offset <= this.#receivedBytes;
    if (!(isValid && length > 0 && length <= MAX_UPLOAD_BYTES)) return Promise.resolve(400);
    const { promise, resolve } = Promise.withResolvers<number>();
    this.#respond?.(409);
    this.#respond = resolve;
    const ack = new DelayedAck();
    const consume = (chunk: Uint8Array) => {
      if (this.#respond !== resolve) return false;
      this.#scheduleAck();
      if (ack.received() || probe > 0) this.#send(encodeRecord(PROGRESS, probe));
      probe = 0;
      const repeatedBytes = this.#receivedBytes - offset;
      offset += chunk.length;
      this.#receivedBytes = Math.max(this.#receivedBytes, offset);
      this.conn.receive(repeatedBytes > 0 ? chunk.subarray(repeatedBytes) : chunk);
      return true;
    };
    const failure = wasBodyRead(c) ? BODY_CONSUMED : 400;
    const end = () => resolve(offset === endOffset ? 200 : failure);
    readBody(c, length, consume).then(end, end);
    return promise;
  }

  /** An upload's status travels on another socket, so it does not show that the response works. */
  #scheduleAck(): void {
    this.#isAckDue = true;
    if (this.#ackTimer !== undefined) return;
    this.#ackTimer = setTimeout(() => {
      this.#ackTimer = undefined;
      if (this.#isAckDue) this.#send(Uint8Array.of(PADDING));
    }, ACK_DELAY_MS);
    this.#ackTimer.unref();
  }

  #send(record: Uint8Array): void {
    this.#isAckDue = false;
    const body = this.#body;
    if (body === undefined) return;
    if (body.desiredSize! > 0) body.enqueue(record);
    else this.conn.disconnect(new RangeError("The peer gives credit and does not read"));
  }
}
