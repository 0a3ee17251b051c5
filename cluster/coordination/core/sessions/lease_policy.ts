import { leaseLengthsOf, type Timing, timingOf } from "../timing.ts";

/**
 * - `opening`: the member has no session yet, and retries quickly.
 * - `steady`: its renewals can wait for the controller's next batch. In all other states they are urgent.
 * - `overdue`: a renewal has failed, or its response is late.
 * - `slow`: its event loop is too slow for the usual lease, so it asks for the extended one.
 */
export type LeaseState = "opening" | "steady" | "overdue" | "slow";

/** Decides what a member asks for, how often, and how urgently. Times are monotonic. */
export class LeasePolicy {
  readonly usualMs: number;
  /** The length of the last lease that was granted. */
  grantedMs: number;
  grantedTiming: Timing;
  readonly #extendedMs: number;
  readonly #timing: Timing;
  #overdueAtMs: number | undefined;
  #slowUntilMs = -Infinity;
  #requestedMs = -Infinity;
  /** The latest series of slow turns. */
  #series = { totalMs: 0, endMs: -Infinity };

  constructor(leaseMs: number, hasSlowHops: boolean = false) {
    [this.usualMs, this.#extendedMs] = leaseLengthsOf(leaseMs, hasSlowHops);
    this.grantedTiming = timingOf(this.grantedMs = this.usualMs);
    this.#timing = timingOf(leaseMs);
  }

  stateAt(nowMs: number): LeaseState {
    if (nowMs < this.#slowUntilMs) return "slow";
    if (this.#overdueAtMs === undefined) return "opening";
    return this.isOverdue(nowMs) ? "overdue" : "steady";
  }

  /** A slow member can be overdue too. */
  isOverdue(nowMs: number): boolean {
    return nowMs > (this.#overdueAtMs ?? Infinity);
  }

  get intervalMs(): number {
    return this.#overdueAtMs === undefined ? this.#timing.retryMs : this.#timing.renewalMs;
  }

  /** The fields of a renewal. A suspend can end the lease in any state. */
  request(holdsLease: boolean, nowMs: number): { urgent?: true; extendedLeaseMs?: number } {
    this.#requestedMs = nowMs;
    const state = this.stateAt(nowMs);
    if (state === "slow") return { urgent: true, extendedLeaseMs: this.#extendedMs };
    return state === "steady" && holdsLease ? {} : { urgent: true };
  }

  /** A single pause makes no member slow, however long it is. @returns Whether the turn was slow. */
  turn(blockedMs: number, nowMs: number): boolean {
    const { slowTurnMs, renewalMs, hiccupMs } = this.#timing;
    if (blockedMs < slowTurnMs) return false;
    const continues = nowMs - blockedMs - this.#series.endMs < renewalMs;
    this.#series = { totalMs: blockedMs + (continues ? this.#series.totalMs : 0), endMs: nowMs };
    if (continues && this.#series.totalMs >= hiccupMs) this.overloaded(nowMs);
    return true;
  }

  /** The usual lease is too short for a late timer and a response that takes several slow turns. */
  renewsAfterSlowTurn(nowMs: number): boolean {
    return this.#overdueAtMs !== undefined && this.grantedMs === this.usualMs &&
      nowMs - this.#requestedMs >= this.#timing.retryMs;
  }

  overloaded(nowMs: number): void {
    this.#slowUntilMs = nowMs + this.#timing.recoveryMs;
  }

  granted(sentMs: number, extendedMs: number): void {
    const grantedMs = Math.max(this.usualMs, extendedMs);
    if (grantedMs !== this.grantedMs) this.grantedTiming = timingOf(this.grantedMs = grantedMs);
    this.#overdueAtMs = sentMs + this.grantedTiming.overdueMs;
  }

  /** Discards the session after a change of cluster. */
  forget(): void {
    this.#overdueAtMs = undefined;
  }
}
