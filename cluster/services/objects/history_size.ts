import { MIB } from "./limits.ts";

/** What the running `open` handlers of one object may be about to send. It is well below the hard bound. */
export const OPENING_BYTES: number = 64 * MIB;
/** The same with the handlers that wait and have sent no history. It is still below the hard bound. */
const WAITING_BYTES = 3 * OPENING_BYTES;
/** An `open` that has sent no history for this long waits for something else, such as a token's check. */
export const WAITING_AFTER_MS = 100;
/** A greeting is no history. All running handlers together may send a quarter of {@link OPENING_BYTES} in this way. */
export const MAX_GREETING_BYTES: number = 64 * 1024;
const FIRST_GUESS_BYTES = 4 * MIB;

/** Estimates what an object sends to a new socket in `open`, from the largest of the recent ones. */
export class HistorySize {
  #bytes: number | undefined;

  record(bytes: number): void {
    this.#bytes = Math.max(bytes, 0.9 * (this.#bytes ?? 0));
  }

  /** How many `open` handlers may run, of which some wait. Only a measured size limits those, and no guess. */
  maxOpens(waitingCount: number): number {
    const max = this.#bytes === undefined ? Infinity : this.countIn(WAITING_BYTES);
    return Math.min(max, this.countIn(OPENING_BYTES) + waitingCount);
  }

  /** How many such histories fit, but at least one. */
  countIn(budgetBytes: number): number {
    return Math.max(1, Math.floor(budgetBytes / Math.max(1, this.#bytes ?? FIRST_GUESS_BYTES)));
  }
}
