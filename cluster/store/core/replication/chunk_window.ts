import { assert } from "../../../../kit/pure/assert.ts";

const MIN_BYTES = 32 * 1024;
const INITIAL_BYTES = 96 * 1024;
/**
 * In each round trip, a window grows by the geometric mean of its size and this. A queue shows two
 * round trips late, so more would overshoot. A fixed factor would preserve the ratio between the
 * senders to one peer, and leave the smallest to finish alone (Chiu and Jain, 1989).
 */
const GROWTH_BYTES = 24 * 1024;
const BACKOFF = 0.8;
/** Chunks may wait for this many round trips in queues that pings bypass: sockets, uploads and the peer's disk. */
const MAX_CHUNK_STRETCH = 4;
/** Chunks leave slightly faster than one window for each round trip, so that they can fill it. */
const PACING_GAIN = 1.25;
/** Pacing makes up for a timer that is this late. On a busy host, the delays would otherwise set the rate. */
const MAX_CATCH_UP_MS = 10;

/** A chunk in flight. */
export interface SentChunk {
  readonly bytes: number;
  readonly sentMs: number;
  /** The bytes that were already in flight. */
  readonly aheadBytes: number;
}

/**
 * Limits the snapshot bytes in flight to one peer to about the bandwidth-delay product. It grows
 * until pings slow down. They use another connection, so they see the delay that writes would.
 */
export class ChunkWindow {
  inFlightBytes: number = 0;
  /** The shortest round trip of a ping. */
  pingMs: number | undefined;
  /** The shortest round trip of a request that waits for the peer's disk. */
  requestMs: number = Infinity;
  #limitBytes = INITIAL_BYTES;
  #dueMs = -Infinity;
  #chunkWaitMs = 0;
  #pingSentMs = Infinity;
  /** The shortest round trip of a chunk that has overtaken the ping in flight. */
  #overtakingMs = Infinity;
  #wasFull = false;
  #wasQueued = false;
  #hasProgressed = false;

  /** Whether a chunk of any size may be sent. */
  get hasRoom(): boolean {
    return this.inFlightBytes < this.#limitBytes;
  }

  /** Spreads the window over a round trip. @returns When the chunk after this one is due. */
  pace(bytes: number, sentMs: number): number {
    const intervalMs = (this.pingMs ?? 0) * Math.min(1, bytes / this.#limitBytes) / PACING_GAIN;
    return this.#dueMs = Math.max(this.#dueMs, sentMs - MAX_CATCH_UP_MS) + intervalMs;
  }

  responded(roundTripMs: number): void {
    this.requestMs = Math.min(this.requestMs, roundTripMs);
  }

  pingSent(nowMs: number): void {
    this.#pingSentMs = nowMs;
    this.#overtakingMs = Infinity;
  }

  /** Resizes the window. @param maxStretch The tolerated round trip, as a multiple of the shortest. */
  pinged(roundTripMs: number, maxStretch: number): void {
    this.pingMs = Math.min(this.pingMs ?? Infinity, roundTripMs);
    if (!this.#hasProgressed) return;
    // Over HTTP/1.1 many pings wait for an earlier upload, which must not hold back a full window.
    const linkMs = this.#wasFull ? Math.min(roundTripMs, this.#overtakingMs) : roundTripMs;
    const isQueued = linkMs > this.pingMs * maxStretch ||
      this.#chunkWaitMs > this.requestMs * MAX_CHUNK_STRETCH;
    // One slow ping may have waited for an event loop.
    if (isQueued && this.#wasQueued) this.#shrink();
    if (!isQueued && this.#wasFull) this.#limitBytes += Math.sqrt(this.#limitBytes * GROWTH_BYTES);
    this.#wasQueued = isQueued;
    this.#wasFull = this.#hasProgressed = false;
  }

  sent(bytes: number, nowMs: number): SentChunk {
    assert(bytes > 0, "a chunk has a size");
    const aheadBytes = this.inFlightBytes;
    this.inFlightBytes += bytes;
    this.#wasFull ||= !this.hasRoom;
    return { bytes, sentMs: nowMs, aheadBytes };
  }

  acknowledged({ bytes, sentMs, aheadBytes }: SentChunk, nowMs: number): void {
    this.inFlightBytes -= bytes;
    this.#hasProgressed = true;
    this.responded(nowMs - sentMs);
    if (sentMs >= this.#pingSentMs) {
      this.#overtakingMs = Math.min(this.#overtakingMs, nowMs - sentMs);
    }
    // A large entry is slow by itself, which is no sign of a queue.
    this.#chunkWaitMs = (nowMs - sentMs) * aheadBytes / (aheadBytes + bytes);
  }

  failed({ bytes }: SentChunk): void {
    this.inFlightBytes -= bytes;
    this.#shrink();
  }

  #shrink(): void {
    this.#limitBytes = Math.max(MIN_BYTES, this.#limitBytes * BACKOFF);
  }
}
