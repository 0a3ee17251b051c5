/**
 * Deadlines for many short calls. A timer and a signal for each would cost more than a local read,
 * so calls that start within one tick share a signal.
 *
 * @module
 */
import { setMaxListeners } from "node:events";
import type { Clock } from "../../kit/clock.ts";
import { detached } from "../../kit/context.ts";

const MAX_TICK_MS = 50;

interface Batch {
  readonly controller: AbortController;
  /** One for each unfinished call. */
  readonly rejects: Set<(error: unknown) => void>;
  /** The tick after its calls started, so that none expires early. */
  readonly sinceMs: number;
}

function openBatch(): Omit<Batch, "sinceMs"> {
  const controller = new AbortController();
  setMaxListeners(0, controller.signal);
  return { controller, rejects: new Set() };
}

/** Fails calls that are overdue, at most two ticks late. */
export class Deadlines {
  readonly #clock: Clock;
  readonly #tickMs: number;
  readonly #errorAfter: (waitedMs: number) => Error | undefined;
  readonly #batches = new Set<Batch>();
  #open: Omit<Batch, "sinceMs"> | undefined;
  #isTicking = false;

  /**
   * @param timeoutMs Sets the length of a tick: a tenth of it, from 1 to 50 ms.
   * @param errorAfter Returns an error if calls that have waited this long are overdue.
   */
  constructor(
    clock: Clock,
    timeoutMs: number,
    errorAfter: (waitedMs: number) => Error | undefined,
  ) {
    this.#clock = clock;
    this.#tickMs = Math.max(1, Math.min(MAX_TICK_MS, timeoutMs / 10));
    this.#errorAfter = errorAfter;
  }

  /** Calls `work` synchronously. When it is overdue, its signal aborts and the result rejects. */
  run<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    const { controller, rejects } = this.#open ??= openBatch();
    if (!this.#isTicking) this.#schedule();
    return new Promise((resolve, reject) => {
      work(controller.signal).then((result) => {
        rejects.delete(reject);
        resolve(result);
      }, (error) => {
        rejects.delete(reject);
        reject(error);
      });
      rejects.add(reject);
    });
  }

  #schedule(): void {
    this.#isTicking = true;
    detached(() => this.#clock.setTimer(this.#tickMs, () => this.#tick()));
  }

  #tick(): void {
    const nowMs = this.#clock.now();
    if (this.#open !== undefined) this.#batches.add({ ...this.#open, sinceMs: nowMs });
    this.#open = undefined;
    for (const batch of this.#batches) {
      if (batch.rejects.size > 0) {
        const error = this.#errorAfter(nowMs - batch.sinceMs);
        if (error === undefined) continue;
        for (const reject of batch.rejects) reject(error);
        batch.controller.abort(error);
      }
      this.#batches.delete(batch);
    }
    this.#isTicking = false;
    if (this.#batches.size > 0 || this.#open !== undefined) this.#schedule();
  }
}
