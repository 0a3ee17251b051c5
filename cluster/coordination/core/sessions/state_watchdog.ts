import { ExpiryTracker } from "./session_expiry.ts";
import { timingOf } from "../timing.ts";

/** Updates may wait behind the clients that an overloaded server has yet to accept: on Node, for 13 s. */
const OVERLOAD_FACTOR = 5;

/**
 * Detects a member whose renewals reach the controller while no state updates reach the member. It
 * would keep partitions whose changes it never sees. A member that lags, but advances, is not stale.
 *
 * A member that the controller cannot reach needs seconds to find it again, and only then learns that
 * it is behind. That time counts for up to half of the limit.
 */
export class StateWatchdog {
  readonly #unconfirmed: ExpiryTracker<number>;
  readonly #behind: ExpiryTracker<number>;
  readonly #farBehind: ExpiryTracker<number>;
  #controllerVersion = 0;
  #awaitsResponse = false;

  constructor(leaseMs: number, nowMs: number) {
    const { staleStateMs, behindMs, attemptMs } = timingOf(leaseMs);
    this.#unconfirmed = new ExpiryTracker(staleStateMs, attemptMs, nowMs);
    this.#behind = new ExpiryTracker(behindMs, attemptMs, nowMs);
    this.#farBehind = new ExpiryTracker(OVERLOAD_FACTOR * staleStateMs, attemptMs, nowMs);
  }

  /** Records the controller's version, from the response to a renewal. It falls after a restore. */
  observe(version: number): void {
    this.#controllerVersion = version;
    this.#awaitsResponse = false;
  }

  /** Whether the member has been stuck at this version for too long. Call it before each renewal. */
  check(version: number, nowMs: number, isOverloaded: boolean = false): boolean {
    const stuck = version < this.#controllerVersion ? [version] : [];
    const [late, veryLate] = [this.#behind.tick(stuck, nowMs), this.#farBehind.tick(stuck, nowMs)];
    const unconfirmed = this.#unconfirmed.tick(this.#awaitsResponse ? [version] : stuck, nowMs);
    this.#awaitsResponse = this.#controllerVersion > 0;
    return unconfirmed.length > 0 && (isOverloaded ? veryLate : late).length > 0;
  }
}
