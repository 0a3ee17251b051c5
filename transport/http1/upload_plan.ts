/**
 * Chooses the length and duration of uploads.
 *
 * A request costs several times as much as a write to a socket. A busy connection therefore declares
 * a longer body than it has, and sends later writes as part of it. That needs a server that passes
 * on a body as it arrives, which a probe must show first.
 *
 * @module
 */
import { MAX_UPLOAD_BYTES } from "./protocol.ts";

/** An upload reserves room for the writes of one such period, and waits for them twice as long. */
const PERIOD_MS = 250;
/** A connection with this many writes in a period is busy. */
const BUSY_WRITES = 8;
/** Two such writes suffice. A transfer that waits for each upload might never make more in a period. */
const LARGE_WRITE_BYTES = 32 * 1024;
/** Long enough for a loaded peer. A server that buffers bodies delays writes by this much at each probe. */
const MIN_PROBE_MS = 100;
const MIN_RESERVE_BYTES = 4 * 1024;
const MIN_LIMIT_BYTES = 256;
/** The longest pause between probes, and how long a failure lowers the length limit. */
const MAX_BACKOFF_MS = 60_000;

/** The shape of one upload. */
export interface PlannedUpload {
  readonly length: number;
  /** After this long the rest of the body is padded. */
  readonly holdMs: number;
  /** The number of its probe, or 0. */
  readonly probe: number;
}

/** Plans one connection's uploads from its recent writes and failures. */
export class UploadPlan {
  #period = { startMs: -Infinity, writes: 0, bytes: 0 };
  /** The bytes of the previous period, if that was busy. */
  #previousBytes = 0;
  #limit = { bytes: MAX_UPLOAD_BYTES, untilMs: 0 };
  #isStreaming = false;
  #probes = 0;
  #nextProbeMs = 0;
  #backoffMs = PERIOD_MS;
  #roundTripMs = 0;
  #failedMs = -Infinity;

  recordWrite(bytes: number, nowMs: number): void {
    const ageMs = nowMs - this.#period.startMs;
    if (ageMs >= PERIOD_MS) {
      this.#previousBytes = ageMs < 2 * PERIOD_MS ? this.#busyBytes : 0;
      this.#period = { startMs: nowMs, writes: 0, bytes: 0 };
    }
    this.#period.writes += bytes < LARGE_WRITE_BYTES ? 1 : BUSY_WRITES / 2;
    this.#period.bytes += bytes;
  }

  /** The latest time from the end of a body to its response. */
  get roundTripMs(): number {
    return this.#roundTripMs;
  }

  recordRoundTrip(durationMs: number): void {
    this.#roundTripMs = durationMs;
  }

  /** The peer has read the beginning of a probe whose body is incomplete. */
  recordStreaming(): void {
    this.#isStreaming = true;
  }

  /** A body limit or a timeout can show as any status, or as a closed socket, so both are assumed. */
  recordFailure({ length }: PlannedUpload, nowMs: number): void {
    const bytes = Math.max(MIN_LIMIT_BYTES, length >> 1);
    // Small uploads fail for other reasons, such as a socket that the server had just closed.
    if (length > MIN_RESERVE_BYTES || nowMs - this.#failedMs < 2 * PERIOD_MS) {
      this.#limit = { bytes, untilMs: nowMs + MAX_BACKOFF_MS };
    }
    this.#failedMs = nowMs;
    this.#isStreaming = false;
  }

  next(queuedBytes: number, nowMs: number): PlannedUpload {
    const limitBytes = nowMs < this.#limit.untilMs ? this.#limit.bytes : MAX_UPLOAD_BYTES;
    const expectedBytes = Math.max(this.#previousBytes, this.#busyBytes);
    const mayHold = this.#isStreaming || nowMs >= this.#nextProbeMs;
    if (!mayHold || expectedBytes === 0 || queuedBytes >= limitBytes) {
      return { length: Math.min(queuedBytes, limitBytes), holdMs: 0, probe: 0 };
    }
    const length = Math.min(queuedBytes + Math.max(expectedBytes, MIN_RESERVE_BYTES), limitBytes);
    if (this.#isStreaming) return { length, holdMs: 2 * PERIOD_MS, probe: 0 };
    this.#nextProbeMs = nowMs + this.#backoffMs;
    this.#backoffMs = Math.min(2 * this.#backoffMs, MAX_BACKOFF_MS);
    const holdMs = Math.min(MIN_PROBE_MS + 2 * this.#roundTripMs, 2 * PERIOD_MS);
    return { length, holdMs, probe: ++this.#probes };
  }

  get #busyBytes(): number {
    return this.#period.writes >= BUSY_WRITES ? this.#period.bytes : 0;
  }
}
