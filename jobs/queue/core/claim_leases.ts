/**
 * A worker's side of the leases on claims: it decides when to renew, and when to abort.
 *
 * A member's session covers its claims. If that lease lapses while the member runs, it aborts at
 * once, as peers that see its connections close will not wait. If the member was blocked, it gets a
 * grace period to renew the claims themselves. A client has no session, and always renews.
 *
 * @module
 */
import { assert } from "@std/assert";
import { USABLE_FRACTION } from "../../../coordination/core/lease.ts";

const RENEWALS_PER_LEASE = 10;
/** In session leases: time for an election, a new session and a partition's failover. */
const GRACE_LEASES = 4;
/** A timer that is late by this fraction of a session lease shows that the process was blocked. */
const BLOCKED_FRACTION = 0.2;

/** The lease on the tasks of one claim request. Times are those of a `LeaseTime`. */
export interface ClaimLease {
  readonly session: number;
  /** False at protocol level 2, where claims end with their session. */
  readonly isRenewable: boolean;
  /** No leader counts the lease from earlier than this. */
  startMs: number;
  /** When the last successful renewal was sent. */
  renewedMs: number;
}

/** The remaining time of a session's lease in ms, which is 0 without one; `exited` once its end is announced. */
export type SessionCover = number | "exited";

/** See the module. */
export class ClaimLeases {
  /** How long leaders wait for a silent worker. */
  readonly leaseMs: number;
  readonly renewalIntervalMs: number;
  readonly #sessionLeaseMs: number;
  #resumedMs = -Infinity;

  /** @param sessionLeaseMs `Infinity` for a client. */
  constructor(stalledAfterMs: number, sessionLeaseMs: number) {
    assert(stalledAfterMs > 0 && sessionLeaseMs > 0, "leases have a length");
    this.#sessionLeaseMs = sessionLeaseMs;
    const intervalMs = Math.ceil(stalledAfterMs / RENEWALS_PER_LEASE);
    this.renewalIntervalMs = Math.min(intervalMs, sessionLeaseMs);
    // A client's silence may begin just before a renewal is due.
    this.leaseMs = stalledAfterMs + (this.#isClient ? intervalMs : 0);
  }

  get #isClient(): boolean {
    return this.#sessionLeaseMs === Infinity;
  }

  /** Call when the claim request is sent. */
  open(session: number, isRenewable: boolean, nowMs: number): ClaimLease {
    return { session, isRenewable, startMs: nowMs, renewedMs: this.#isClient ? nowMs : -Infinity };
  }

  timerFired(dueMs: number, nowMs: number): void {
    if (nowMs - dueMs >= this.#sessionLeaseMs * BLOCKED_FRACTION) this.#resumedMs = nowMs;
  }

  /**
   * Whether a claimed task may start: its lease must leave time for a renewal.
   *
   * @param blockedMs The time that earlier handlers of the same claim took to start. Their reports wait too.
   */
  admit(lease: ClaimLease, cover: SessionCover, nowMs: number, blockedMs: number): boolean {
    if (blockedMs >= this.renewalIntervalMs) return false;
    const remainingMs = this.check(lease, cover, nowMs);
    return this.#isClient ? remainingMs > this.leaseMs / 2 : cover !== 0 && remainingMs > 0;
  }

  /** @returns For how many more ms the tasks may run. At 0 or less they must abort. */
  check(lease: ClaimLease, cover: SessionCover, nowMs: number): number {
    if (cover === "exited") return 0;
    if (cover > 0) lease.startMs = nowMs + cover;
    if (cover > 0 || !lease.isRenewable) return cover;
    const graceMs = GRACE_LEASES * this.#sessionLeaseMs;
    const graceEndMs = Math.max(this.#resumedMs, lease.renewedMs) + graceMs;
    return Math.min(lease.startMs + this.leaseMs * USABLE_FRACTION, graceEndMs) - nowMs;
  }

  isRenewalDue(lease: ClaimLease, cover: SessionCover, nowMs: number): boolean {
    return cover === 0 && nowMs - lease.renewedMs >= this.renewalIntervalMs;
  }

  renewed(lease: ClaimLease, sentMs: number): void {
    lease.renewedMs = sentMs;
    lease.startMs = Math.max(lease.startMs, sentMs);
  }
}
