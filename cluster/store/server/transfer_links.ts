import type { Clock } from "../../../kit/clock.ts";
import { ChunkWindow } from "../core/replication/chunk_window.ts";

/** Below this round trip, transfers are limited by the processor, and a window would take that from writes. */
const DISTANT_MS = 4;
/** A member's bytes in flight, which its links share equally. Each may exceed its share by a chunk. */
const MAX_IN_FLIGHT_BYTES = 8 * 1024 * 1024;
/** The round trip to which a window may grow, as a multiple of the shortest. */
const THROTTLED_STRETCH = 1.25;
const STRETCH = 2;
/** An unused link's measurements are kept for this long. */
const IDLE_MS = 10_000;

/** The state that all snapshot transfers to one peer share. */
export class TransferLink {
  readonly window: ChunkWindow = new ChunkWindow();
  transfers: number = 0;
  usedMs: number = 0;
  readonly #maxBytes: () => number;
  readonly #clock: Clock;
  readonly #ping: () => Promise<unknown>;
  #isPinging = false;
  #lastTurn: Promise<unknown> = Promise.resolve();
  #wake: (() => void) | undefined;

  constructor(clock: Clock, ping: () => Promise<unknown>, maxBytes: () => number) {
    this.#clock = clock;
    this.#ping = ping;
    this.#maxBytes = maxBytes;
  }

  /** Whether the network, rather than the peer's disk, makes round trips long. */
  get isDistant(): boolean {
    return Math.min(this.window.pingMs ?? 0, this.window.requestMs) >= DISTANT_MS;
  }

  /** Until a ping has returned, a link is neither nearby nor distant. */
  get isNearby(): boolean {
    return this.window.pingMs !== undefined && !this.isDistant;
  }

  /** Measures a round trip for the window, unless a ping is in flight. */
  ping(isThrottled: boolean): void {
    if (this.#isPinging) return;
    const response = this.#ping();
    const sentMs = this.#clock.now();
    const maxStretch = isThrottled ? THROTTLED_STRETCH : STRETCH;
    this.#isPinging = true;
    this.window.pingSent(sentMs);
    response.then(() => this.window.pinged(this.#clock.now() - sentMs, maxStretch), () => {})
      .finally(() => this.#isPinging = false);
  }

  /** Runs `send` once the window has room. Callers take turns, so that no transfer times out. */
  whenOpen(send: () => Promise<void>): Promise<void> {
    const turn = this.#lastTurn.then(async () => {
      while (!this.window.hasRoom || this.window.inFlightBytes >= this.#maxBytes()) {
        await new Promise<void>((resolve) => this.#wake = resolve);
      }
      await send();
    });
    this.#lastTurn = turn.catch(() => {});
    return turn;
  }

  /** A chunk has left the window. */
  wake(): void {
    this.#wake?.();
  }
}

/** A member's links, by address. */
export class TransferLinks {
  readonly #clock: Clock;
  readonly #ping: (addr: string) => Promise<unknown>;
  readonly #links = new Map<string, TransferLink>();
  #activeCount = 0;

  /** @param ping Makes a request that needs no disk. */
  constructor(clock: Clock, ping: (addr: string) => Promise<unknown>) {
    this.#clock = clock;
    this.#ping = ping;
  }

  /** Runs a transfer on the link to a peer. */
  async use(addr: string, transfer: (link: TransferLink) => Promise<void>): Promise<void> {
    const startMs = this.#clock.now();
    for (const [peer, { transfers, usedMs }] of this.#links) {
      if (transfers === 0 && startMs - usedMs > IDLE_MS) this.#links.delete(peer);
    }
    const link = this.#links.get(addr) ??
      new TransferLink(
        this.#clock,
        () => this.#ping(addr),
        () => MAX_IN_FLIGHT_BYTES / this.#activeCount,
      );
    this.#links.set(addr, link);
    if (link.transfers++ === 0) this.#activeCount++;
    try {
      await transfer(link);
    } finally {
      if (--link.transfers === 0) this.#activeCount--;
      link.usedMs = this.#clock.now();
    }
  }
}
