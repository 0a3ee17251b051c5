import { assert } from "../../../../kit/pure/assert.ts";
import type { LockGrant } from "./grant.ts";

/** The bounds of a client's lease on a lock. */
export const MIN_LEASE_MS = 1_000;
export const MAX_LEASE_MS = 86_400_000;
/** The tickets of all clients in one partition. */
export const MAX_LEASED_TICKETS = 10_000;
/** Each check visits all leases. */
const MIN_CHECK_INTERVAL_MS = 100;

/**
 * A leader's side of the leases on clients' tickets. Only their lengths are stored: a new leader
 * starts each lease again, so none ends before the client's, which runs from when it sent a request.
 */
export class TicketLeases {
  /** When {@link expired} next has work. */
  deadline: number = Infinity;
  readonly #untilMs = new Map<LockGrant, number>();

  get size(): number {
    return this.#untilMs.size;
  }

  /** Starts or extends a lease. A member's ticket has none. */
  renew(grant: LockGrant, now: number): void {
    if (grant.leaseMs === undefined) return;
    const untilMs = now + grant.leaseMs;
    assert(untilMs >= (this.#untilMs.get(grant) ?? untilMs), "a lease never gets shorter");
    this.#untilMs.set(grant, untilMs);
    this.deadline = Math.min(this.deadline, untilMs);
  }

  delete(grant: LockGrant): void {
    this.#untilMs.delete(grant);
  }

  /** The caller must delete these. */
  expired(now: number): readonly LockGrant[] {
    if (now < this.deadline) return [];
    const expired: LockGrant[] = [];
    let nextMs = Infinity;
    for (const [grant, untilMs] of this.#untilMs) {
      if (untilMs <= now) expired.push(grant);
      else nextMs = Math.min(nextMs, untilMs);
    }
    this.deadline = Math.max(nextMs, now + MIN_CHECK_INTERVAL_MS);
    return expired;
  }
}
