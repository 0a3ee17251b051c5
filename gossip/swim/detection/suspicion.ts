import { confirmationsWanted, remainingSuspicionMs, suspicionTimeoutMs } from "../formulas.ts";
import type { Timer } from "../timers.ts";

/** Maximum times that process pauses can extend one probe or suspicion. */
export const MAX_POSTPONED = 8;

/** Options of {@link Suspicion}. */
export interface SuspicionOptions {
  /** Number of member records; see `formulas.ts`. */
  readonly n: number;
  readonly suspicionMult: number;
  readonly suspicionMaxTimeoutMult: number;
  readonly probeIntervalMs: number;
  readonly now: number;
}

/** A suspicion timer that independent confirmations shorten (Lifeguard §IV.B). */
export class Suspicion {
  /** Set and moved by the owner; fires at {@link deadline}. */
  timer: Timer | undefined;
  #start: number;
  #deadline: number;
  /** Lower bound on the deadline after a pause, so that queued messages are read first. */
  #readUntil = -Infinity;
  #postponed = 0;
  readonly #minMs: number;
  readonly #maxMs: number;
  readonly #wanted: number;
  readonly #accusers: Set<string>;

  /** The first accuser does not count as a confirmation. */
  constructor(accuser: string, options: SuspicionOptions) {
    this.#wanted = confirmationsWanted(options.n, options.suspicionMult);
    this.#minMs = suspicionTimeoutMs(options.n, options);
    this.#maxMs = this.#minMs * options.suspicionMaxTimeoutMult;
    this.#start = options.now;
    this.#deadline = options.now + (this.#wanted === 0 ? this.#minMs : this.#maxMs);
    this.#accusers = new Set([accuser]);
  }

  /**
   * The time at which the member is declared dead, absent a refutation or further confirmations.
   */
  get deadline(): number {
    return this.#deadline;
  }

  /** Confirmations so far. */
  get confirmations(): number {
    return this.#accusers.size - 1;
  }

  /**
   * Adds an accuser and moves {@link deadline}, possibly into the past. Returns `false` for a
   * duplicate or surplus confirmation.
   */
  confirm(accuser: string, now: number): boolean {
    if (this.confirmations >= this.#wanted || this.#accusers.has(accuser)) return false;
    this.#accusers.add(accuser);
    const due = now + remainingSuspicionMs({
      confirmations: this.confirmations,
      wanted: this.#wanted,
      elapsedMs: now - this.#start,
      minMs: this.#minMs,
      maxMs: this.#maxMs,
    });
    this.#deadline = Math.max(due, this.#readUntil);
    return true;
  }

  /**
   * Excludes a process pause and allows time to read queued messages, which may include a
   * refutation. Applies at most {@link MAX_POSTPONED} times, so a process that is always late still
   * detects failures.
   */
  postpone(
    stall: { readonly now: number; readonly lateMs: number; readonly graceMs: number },
  ): void {
    if (this.#postponed++ >= MAX_POSTPONED) return;
    this.#start += stall.lateMs;
    this.#readUntil = stall.now + stall.graceMs;
    this.#deadline = Math.max(this.#deadline + stall.lateMs, this.#readUntil);
  }
}
