import type { Clock } from "../../kit/clock.ts";
import { detached } from "../../kit/context.ts";
import type { Batch } from "./core/local_counts.ts";

const MAX_WAIT_MS = 100;
/** Far below the tenth of a window by which a leader backdates its start. */
const MAX_WAIT_WINDOWS = 0.01;
const MAX_WAITING = 256;

/**
 * Sends the batches that open clients' windows together, while they follow each other closely. To the
 * limiter's bounds the wait is a delay of the network, provided that no call on the same key overtakes it.
 */
export class FirstBatches {
  readonly #clock: Clock;
  readonly #waitMs: number;
  readonly #send: (batch: Batch) => void;
  readonly #waiting = new Map<string, Batch>();
  #cancelTimer: (() => void) | undefined;

  constructor(clock: Clock, windowMs: number, send: (batch: Batch) => void) {
    this.#clock = clock;
    this.#waitMs = Math.min(MAX_WAIT_MS, MAX_WAIT_WINDOWS * windowMs);
    this.#send = send;
  }

  add(batch: Batch): void {
    this.#waiting.set(batch.key, batch);
    if (this.#cancelTimer === undefined) this.#tick();
    else if (this.#waiting.size >= MAX_WAITING) this.flushAll();
  }

  /** Call before anything else is done with a key. */
  flush(key: string): void {
    const batch = this.#waiting.get(key);
    if (batch === undefined) return;
    this.#waiting.delete(key);
    this.#send(batch);
  }

  flushAll(): void {
    for (const key of this.#waiting.keys()) this.flush(key);
  }

  close(): void {
    this.#cancelTimer?.();
    this.#waiting.clear();
  }

  readonly #tick = (): void => {
    this.#cancelTimer = this.#waiting.size === 0
      ? undefined
      : detached(() => this.#clock.setTimer(this.#waitMs, this.#tick));
    this.flushAll();
  };
}
