/**
 * A worker's side of the leases on claims: it decides when to renew, and when to abort.
 *
 * A member's session covers its claims. Without that lease it renews the claims themselves, as a
 * client always does. At protocol level 3 a leader may take a closed connection for an exit, so there
 * a member whose lease lapses aborts at once, or after a grace period if it was blocked.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import { type Timing, timingOf, usableMs } from "../../../coordination/core/timing.ts";

const RENEWALS_PER_LEASE = 10;

/** What a claim survives once no session covers it. For a member these are protocol levels 2, 3 and 4. */
export type Survival = "nothing" | "blocking" | "outages";

/** The lease on the tasks of one claim request. Times are those of a `LeaseTime`. */
export interface ClaimLease {
  readonly session: number;
  readonly survives: Survival;
  /** How long leaders wait for a silent worker. */
  readonly lengthMs: number;
  /** No leader counts the lease from earlier than this. */
  startMs: number;
  /** When the last successful renewal was sent. */
  renewedMs: number;
}

/** The remaining time of a session's lease in ms, which is 0 without one; `exited` once its end is announced. */
export type SessionCover = number | "exited";

/** Tracks when a worker's claims must be renewed, and when they run out. */
export class ClaimLeases {
  readonly renewalIntervalMs: number;
  readonly #stalledAfterMs: number;
  readonly #marginMs: number;
  readonly #timing: Timing;
  readonly #isClient: boolean;
  #resumedMs = -Infinity;

  /** @param sessionLeaseMs `Infinity` for a client. */
  constructor(stalledAfterMs: number, sessionLeaseMs: number) {
    assert(stalledAfterMs > 0 && sessionLeaseMs > 0, "leases have a length");
    this.#timing = timingOf(sessionLeaseMs);
    this.#isClient = sessionLeaseMs === Infinity;
    this.#stalledAfterMs = stalledAfterMs;
    this.#marginMs = Math.ceil(stalledAfterMs / RENEWALS_PER_LEASE);
    this.renewalIntervalMs = Math.min(this.#marginMs, sessionLeaseMs);
  }

  /** Call when the claim request is sent. */
  open(session: number, survives: Survival, nowMs: number): ClaimLease {
    // An outage may begin just before a renewal is due.
    const lengthMs = this.#stalledAfterMs + (survives === "outages" ? this.#marginMs : 0);
    const renewedMs = this.#isClient ? nowMs : -Infinity;
    return { session, survives, lengthMs, startMs: nowMs, renewedMs };
  }

  timerFired(dueMs: number, nowMs: number): void {
    if (nowMs - dueMs >= this.#timing.stallMs) this.#resumedMs = nowMs;
  }

  /**
   * Whether a claimed task may start: its lease must leave time for a renewal.
   *
   * @param blockedMs The time that earlier handlers of the same claim took to start. Their reports wait too.
   */
  admit(lease: ClaimLease, cover: SessionCover, nowMs: number, blockedMs: number): boolean {
    if (blockedMs >= this.renewalIntervalMs) return false;
    const remainingMs = this.check(lease, cover, nowMs);
    return this.#isClient ? remainingMs > lease.lengthMs / 2 : cover !== 0 && remainingMs > 0;
  }

  /** @returns For how many more ms the tasks may run. At 0 or less they must abort. */
  check(lease: ClaimLease, cover: SessionCover, nowMs: number): number {
    if (cover === "exited") return 0;
    // A session can end before its lease would have.
    lease.startMs = cover > 0 ? nowMs + cover : Math.min(lease.startMs, nowMs);
    if (cover > 0 || lease.survives === "nothing") return cover;
    const endMs = lease.startMs + usableMs(lease.lengthMs);
    if (lease.survives === "outages") return endMs - nowMs;
    const graceEndMs = Math.max(this.#resumedMs, lease.renewedMs) + this.#timing.recoveryMs;
    return Math.min(endMs, graceEndMs) - nowMs;
  }

  isRenewalDue(lease: ClaimLease, cover: SessionCover, nowMs: number): boolean {
    return cover === 0 && nowMs - lease.renewedMs >= this.renewalIntervalMs;
  }

  renewed(lease: ClaimLease, sentMs: number): void {
    lease.renewedMs = sentMs;
    lease.startMs = Math.max(lease.startMs, sentMs);
  }
}
