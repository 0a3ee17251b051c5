import type { DataLimits } from "./provider.ts";

/** The burst allowance. */
const CREDIT_MS = 50;

/** Schedules entries so that a member stays within its transfer limits. */
export class RateLimiter {
  readonly #msPerEntry: number;
  readonly #msPerByte: number;
  #entriesMs = -Infinity;
  #bytesMs = -Infinity;

  constructor({ entriesPerSecond = Infinity, bytesPerSecond = Infinity }: DataLimits = {}) {
    this.#msPerEntry = 1_000 / entriesPerSecond;
    this.#msPerByte = 1_000 / bytesPerSecond;
  }

  /** Reserves capacity for one entry. @returns Its earliest send time, which may be in the past. */
  take(bytes: number, nowMs: number): number {
    const entriesMs = Math.max(this.#entriesMs, nowMs - CREDIT_MS);
    const bytesMs = Math.max(this.#bytesMs, nowMs - CREDIT_MS);
    this.#entriesMs = entriesMs + this.#msPerEntry;
    this.#bytesMs = bytesMs + this.#msPerByte * bytes;
    return Math.max(entriesMs, bytesMs);
  }
}
