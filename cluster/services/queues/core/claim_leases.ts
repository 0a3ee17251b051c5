/**
 * The worker's side of the leases on claims. It decides when to renew a claim, and when to abort
 * its attempt because a leader may give the task to another worker.
 *
 * While a member holds the lease on its session, that covers all its claims and nothing is renewed.
 * Without this cover the member renews each claim, as a client always does.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import { usableMs } from "../../../coordination/core/timing.ts";

const RENEWALS_PER_LEASE = 10;

/**
 * The lease that all tasks of one claim request share. Its times are those of a `LeaseTime`, so
 * they include a suspend of the machine.
 */
export interface ClaimLease {
  readonly session: number;
  /** Leaders wait this long for a silent worker before they abandon its claims. */
  readonly lengthMs: number;
  /** The earliest time from which a leader may count the lease. The worker counts from here. */
  startMs: number;
  /** The time at which the last successful renewal was sent. */
  renewedMs: number;
}

/**
 * The time in ms for which a session still covers its claims. It is 0 if the session has no lease,
 * and `exited` once the process has announced its exit, after which leaders take its tasks at once.
 */
export type SessionCover = number | "exited";

/** Tracks when a worker's claims must be renewed, and when they run out. */
export class ClaimLeases {
  readonly renewalIntervalMs: number;
  readonly #stalledAfterMs: number;
  readonly #marginMs: number;
  readonly #isClient: boolean;

  /** @param sessionLeaseMs The lease on a member's session. It is `Infinity` for a client. */
  constructor(stalledAfterMs: number, sessionLeaseMs: number) {
    assert(stalledAfterMs > 0 && sessionLeaseMs > 0, "leases have a length");
    this.#isClient = sessionLeaseMs === Infinity;
    this.#stalledAfterMs = stalledAfterMs;
    this.#marginMs = Math.ceil(stalledAfterMs / RENEWALS_PER_LEASE);
    this.renewalIntervalMs = Math.min(this.#marginMs, sessionLeaseMs);
  }

  /** Starts a lease. Call it when the claim request is sent, since no leader can start earlier. */
  open(session: number, nowMs: number): ClaimLease {
    // An outage may begin just before a renewal is due. A claim that must outlast an outage of
    // `stalledAfterMs` therefore gets the time between two renewals on top.
    const lengthMs = this.#stalledAfterMs + this.#marginMs;
    const renewedMs = this.#isClient ? nowMs : -Infinity;
    return { session, lengthMs, startMs: nowMs, renewedMs };
  }

  /**
   * Whether a claimed task may start. On a member its session must still cover it, and on a client
   * half of its lease must remain, which leaves time for a renewal.
   *
   * @param blockedMs The time that earlier handlers of the same claim request took to start. If
   * they have blocked the event loop for a renewal interval, no further one starts, since it would
   * delay their reports too.
   */
  admit(lease: ClaimLease, cover: SessionCover, nowMs: number, blockedMs: number): boolean {
    if (blockedMs >= this.renewalIntervalMs) return false;
    const remainingMs = this.check(lease, cover, nowMs);
    return this.#isClient ? remainingMs > lease.lengthMs / 2 : cover !== 0 && remainingMs > 0;
  }

  /** Returns for how many more ms the lease's tasks may run. At 0 or less they must abort. */
  check(lease: ClaimLease, cover: SessionCover, nowMs: number): number {
    if (cover === "exited") return 0;
    // Leaders start the lease when the session ends, which can be earlier than its cover promised.
    lease.startMs = cover > 0 ? nowMs + cover : Math.min(lease.startMs, nowMs);
    return cover > 0 ? cover : lease.startMs + usableMs(lease.lengthMs) - nowMs;
  }

  isRenewalDue(lease: ClaimLease, cover: SessionCover, nowMs: number): boolean {
    return cover === 0 && nowMs - lease.renewedMs >= this.renewalIntervalMs;
  }

  renewed(lease: ClaimLease, sentMs: number): void {
    lease.renewedMs = sentMs;
    lease.startMs = Math.max(lease.startMs, sentMs);
  }
}
