/**
 * Chooses the length and duration of uploads.
 *
 * A request costs several times as much as a write to a socket. A busy connection therefore declares
 * a longer body than it has, and sends later writes as part of it. That needs a server that passes
 * on a body as it arrives, which a probe must show first.
 *
 * A slow connection does the same, since its writes would otherwise wait for the previous response.
 * Between busy event loops that takes three turns, and a further socket takes longer still.
 *
 * @module
 */
import { LONG_HOLD_MS, MAX_UPLOAD_BYTES, SHORT_HOLD_MS } from "./protocol.ts";

/** An upload reserves room for the writes of one such period, and waits for them twice as long. */
const PERIOD_MS = 250;
/** A connection with this many writes in a period is busy. */
const BUSY_WRITES = 8;
/** Two such writes suffice. A transfer that waits for each upload might never make more in a period. */
const LARGE_WRITE_BYTES = 32 * 1024;
/** Long enough for a loaded peer. A server that buffers bodies delays writes by this much at each probe. */
const MIN_PROBE_MS = 100;
const MIN_RESERVE_BYTES = 4 * 1024;
/** A connection with this round trip is slow. */
const SLOW_ROUND_TRIP_MS = 100;
const SHORT_HOLD_BYTES = 8 * 1024;
const LONG_HOLD_BYTES = 64 * 1024;
/** A connection makes this many probes before it needs to, as it has no time for one once it is slow. */
const EARLY_PROBES = 4;
const EARLY_PROBE_BYTES = 512;
const MIN_LIMIT_BYTES = 256;
/** The longest pause between probes, and how long a failure lowers the length limit. */
const MAX_BACKOFF_MS = 60_000;

/** The state of the dialler's event loop: `late` after a delayed timer, `slow` while its turns are long. */
export type Pace = "normal" | "late" | "slow";

/** The shape of one upload. */
export interface PlannedUpload {
  readonly length: number;
  /** After this long the rest of the body is padded. */
  readonly holdMs: number;
  /** Unless the pace is normal, the padding waits for up to this long instead. */
  readonly maxHoldMs?: number;
  /** The number of its probe, or 0. */
  readonly probe: number;
}

/** Plans one connection's uploads from its recent writes and failures. */
export class UploadPlan {
  readonly #maxHoldMs: number;
  #period = { startMs: -Infinity, writes: 0, bytes: 0 };
  /** The bytes of the previous period, if that was busy. */
  #previousBytes = 0;
  #limit = { bytes: MAX_UPLOAD_BYTES, untilMs: 0 };
  #isStreaming = false;
  #probes = 0;
  #earlyProbesLeft = EARLY_PROBES;
  #nextProbeMs = 0;
  #backoffMs = PERIOD_MS;
  #roundTripMs = 0;
  #failedMs = -Infinity;

  /** @param maxHoldMs The acceptor's limit, or 0 if it states none. */
  constructor(maxHoldMs: number) {
    this.#maxHoldMs = Math.min(maxHoldMs, LONG_HOLD_MS);
  }

  /** Whether an upload that starts now can stay open for as long as slow turns last. */
  get holdsLong(): boolean {
    return this.#isStreaming && this.#maxHoldMs > SHORT_HOLD_MS;
  }

  recordWrite(bytes: number, nowMs: number): void {
    const ageMs = nowMs - this.#period.startMs;
    if (ageMs >= PERIOD_MS) {
      this.#previousBytes = ageMs < 2 * PERIOD_MS ? this.#busyBytes : 0;
      this.#period = { startMs: nowMs, writes: 0, bytes: 0 };
    }
    this.#period.writes += bytes < LARGE_WRITE_BYTES ? 1 : BUSY_WRITES / 2;
    this.#period.bytes += bytes;
  }

  /** The time from the end of a body to its response. */
  recordRoundTrip(durationMs: number): void {
    this.#roundTripMs = durationMs;
  }

  /** The peer has read the beginning of a probe whose body is incomplete. */
  recordStreaming(): void {
    this.#isStreaming = true;
  }

  /** A body limit or a timeout can show as any status, or as a closed socket, so both are assumed. */
  recordFailure({ length, maxHoldMs }: PlannedUpload, nowMs: number, unsentBytes: number): void {
    const bytes = Math.max(MIN_LIMIT_BYTES, length >> 1);
    // Small uploads fail for other reasons, such as a socket that the server had just closed.
    // So do those of a slow connection, whose room was only a precaution.
    const neededBytes = maxHoldMs === undefined ? length : length - unsentBytes;
    if (neededBytes > MIN_RESERVE_BYTES || nowMs - this.#failedMs < 2 * PERIOD_MS) {
      this.#limit = { bytes, untilMs: nowMs + MAX_BACKOFF_MS };
    }
    this.#failedMs = nowMs;
    if (this.#isStreaming) this.#earlyProbesLeft = EARLY_PROBES;
    this.#isStreaming = false;
  }

  next(queuedBytes: number, nowMs: number, pace: Pace): PlannedUpload {
    const limitBytes = nowMs < this.#limit.untilMs ? this.#limit.bytes : MAX_UPLOAD_BYTES;
    const exact = { length: Math.min(queuedBytes, limitBytes), holdMs: 0, probe: 0 };
    if (queuedBytes >= limitBytes) return exact;
    const expectedBytes = Math.max(this.#previousBytes, this.#busyBytes);
    const lengthWith = (reserveBytes: number) =>
      Math.min(queuedBytes + Math.max(expectedBytes, reserveBytes), limitBytes);
    const maxHoldMs = this.#maxHoldMs;
    if (this.#isStreaming) {
      if (maxHoldMs > 0 && (pace !== "normal" || this.#roundTripMs >= SLOW_ROUND_TRIP_MS)) {
        const reserveBytes = pace === "slow" && this.holdsLong ? LONG_HOLD_BYTES : SHORT_HOLD_BYTES;
        const holdMs = Math.min(SHORT_HOLD_MS, maxHoldMs);
        return { length: lengthWith(reserveBytes), holdMs, maxHoldMs, probe: 0 };
      }
      if (expectedBytes === 0) return exact;
      return { length: lengthWith(MIN_RESERVE_BYTES), holdMs: 2 * PERIOD_MS, probe: 0 };
    }
    const isEarly = maxHoldMs > 0 && this.#earlyProbesLeft > 0;
    if (nowMs < this.#nextProbeMs || (!isEarly && expectedBytes === 0)) return exact;
    if (isEarly) this.#earlyProbesLeft--;
    this.#nextProbeMs = nowMs + this.#backoffMs;
    this.#backoffMs = Math.min(2 * this.#backoffMs, MAX_BACKOFF_MS);
    const maxProbeMs = isEarly ? SHORT_HOLD_MS / 2 : 2 * PERIOD_MS;
    const holdMs = Math.min(MIN_PROBE_MS + 2 * this.#roundTripMs, maxProbeMs);
    const length = lengthWith(expectedBytes > 0 ? MIN_RESERVE_BYTES : EARLY_PROBE_BYTES);
    return { length, holdMs, probe: ++this.#probes };
  }

  get #busyBytes(): number {
    return this.#period.writes >= BUSY_WRITES ? this.#period.bytes : 0;
  }
}
