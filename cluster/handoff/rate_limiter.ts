import type { DataLimits } from "./provider.ts";

/** Time that went unused counts for so long. */
const CREDIT_MS = 50;

/** When the next entry may go, so that a member gives away no more in a second than it is to. */
export class RateLimiter {
  readonly #msPerEntry: number;
  readonly #msPerByte: number;
  #entriesMs = -Infinity;
  #bytesMs = -Infinity;

  constructor({ entriesPerSecond = Infinity, bytesPerSecond = Infinity }: DataLimits = {}) {
    this.#msPerEntry = 1_000 / entriesPerSecond;
    this.#msPerByte = 1_000 / bytesPerSecond;
  }

  /** Takes the place of one entry. @returns When it may go; not after `nowMs`: at once. */
  take(bytes: number, nowMs: number): number {
    const entriesMs = Math.max(this.#entriesMs, nowMs - CREDIT_MS);
    const bytesMs = Math.max(this.#bytesMs, nowMs - CREDIT_MS);
    this.#entriesMs = entriesMs + this.#msPerEntry;
    this.#bytesMs = bytesMs + this.#msPerByte * bytes;
    return Math.max(entriesMs, bytesMs);
  }
}
