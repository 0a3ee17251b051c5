import { MIB } from "./limits.ts";

/** What the running `open` handlers of one object may be about to send. It is well below the hard bound. */
export const OPENING_BYTES: number = 64 * MIB;
const FIRST_GUESS_BYTES = 4 * MIB;

/** Estimates what an object sends to a new socket in `open`, from the largest of the recent ones. */
export class HistorySize {
  #bytes: number | undefined;

  record(bytes: number): void {
    this.#bytes = Math.max(bytes, 0.9 * (this.#bytes ?? 0));
  }

  /** How many such histories fit, but at least one. */
  countIn(budgetBytes: number): number {
    return Math.max(1, Math.floor(budgetBytes / Math.max(1, this.#bytes ?? FIRST_GUESS_BYTES)));
  }
}
