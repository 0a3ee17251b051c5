import { leaseMs, type RaftSettings } from "./options.ts";

/**
 * The period in which a leader may serve reads without contacting a quorum (thesis §6.4.1).
 *
 * A voter that acknowledges a heartbeat promises not to vote for one election timeout T on its
 * clock, even across restarts. The round started before those promises, so once a quorum
 * acknowledges it, no other leader exists for T from its start. Allowing for `maxClockDrift`
 * between the slowest leader and the fastest voter leaves `T × (1 − drift)`.
 *
 * Process pauses are safe: the clock is read after the request arrives, and that moment is a valid
 * linearization point.
 */
export class Lease {
  readonly #isEnabled: boolean;
  readonly #durationMs: number;
  /** The start time of each round from `#firstRound` on. */
  #startedAt: number[] = [];
  #firstRound = 1;
  /** The start time of the latest round acknowledged by a quorum. */
  #from = -Infinity;
  #isEnded = false;

  constructor(settings: RaftSettings) {
    this.#isEnabled = settings.leaseReads;
    this.#durationMs = leaseMs(settings);
  }

  /** Resets for a new term. @param round The last round of earlier terms. */
  beginTerm(round: number): void {
    this.#from = -Infinity;
    this.#isEnded = false;
    this.#startedAt = [];
    this.#firstRound = round + 1;
  }

  /** Records the start of the next round. */
  began(now: number): void {
    if (this.#isEnabled) this.#startedAt.push(now);
  }

  /** Extends the lease after a quorum acknowledges `round`. */
  confirmed(round: number): void {
    if (!this.#isEnabled || round < this.#firstRound) return;
    this.#from = this.#startedAt[round - this.#firstRound]!;
    this.#startedAt.splice(0, round - this.#firstRound + 1);
    this.#firstRound = round + 1;
  }

  /** Invalidates the lease when the quorum changes. */
  drop(): void {
    this.#from = -Infinity;
  }

  /** Disables leases for this term, because a transfer target's campaign bypasses them. */
  end(): void {
    this.#isEnded = true;
  }

  /** Whether the lease is valid. */
  holds(now: number): boolean {
    return this.#isEnabled && !this.#isEnded && now < this.#from + this.#durationMs;
  }
}
