import { ExpiryTracker } from "./session_expiry.ts";

/** Longer than the transport takes to replace a dead connection. */
const MIN_STALE_MS = 4_000;

/**
 * Detects a member whose renewals reach the controller while no state updates reach the member. It
 * would keep partitions whose changes it never sees. A member that lags, but advances, is not stale.
 */
export class StateWatchdog {
  readonly #behind: ExpiryTracker<number>;
  #controllerVersion = 0;

  constructor(leaseMs: number, nowMs: number) {
    this.#behind = new ExpiryTracker(Math.max(MIN_STALE_MS, leaseMs), leaseMs / 2, nowMs);
  }

  /** Records the controller's version, from the response to a renewal. It falls after a restore. */
  observe(version: number): void {
    this.#controllerVersion = version;
  }

  /** Whether the member has been stuck at this version for too long. Call it several times per lease. */
  check(version: number, nowMs: number): boolean {
    return this.#behind.tick(version < this.#controllerVersion ? [version] : [], nowMs).length > 0;
  }
}
