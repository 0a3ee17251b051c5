import { assert } from "../../../../kit/pure/assert.ts";
import { usableMs } from "../timing.ts";

/**
 * An instant on both clocks: the monotonic clock stops during suspend, and the wall clock can be
 * set back.
 */
export interface Instant {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

const WALL_RESOLUTION_MS = 1;
/** A lease spans four renewals. */
const MAX_READ_LEASES = 4;

/** The monotonic clock plus every forward step of the wall clock, since each may have been a suspend. */
export class LeaseTime {
  /** The wall clock minus the monotonic clock, after the last step. */
  #offsetMs: number | undefined;
  forwardStepsMs: number = 0;

  at({ monotonicMs, wallMs }: Instant): number {
    const offsetMs = wallMs - monotonicMs;
    const stepMs = offsetMs - (this.#offsetMs ??= offsetMs);
    if (Math.abs(stepMs) > WALL_RESOLUTION_MS) {
      this.#offsetMs = offsetMs;
      this.forwardStepsMs += Math.max(0, stepMs);
    }
    return monotonicMs + this.forwardStepsMs;
  }
}

/** A member's lease, which runs from when the renewal was sent. */
export class SessionLease {
  readonly #usableMs: number;
  #session = 0;
  #deadlineMs = -Infinity;
  readonly #time = new LeaseTime();
  /** Newest first. An older one serves while the member has not applied the version of a newer one. */
  #readLeases: { readonly fromVersion: number; readonly deadlineMs: number }[] = [];

  constructor(leaseMs: number) {
    this.#usableMs = usableMs(leaseMs);
    assert(this.#usableMs < leaseMs, "a lease expires at its member first");
  }

  /** The lease's session, or 0. */
  get session(): number {
    return this.#session;
  }

  /** When it expires unless renewed, on the monotonic clock. */
  get untilMs(): number {
    return this.#deadlineMs - this.#time.forwardStepsMs;
  }

  /** The lease's time at the present instant. It never decreases. */
  timeOf(now: Instant): number {
    return this.#time.at(now);
  }

  /**
   * Records an opened or renewed session.
   *
   * @param sentMs From {@link timeOf}, when the request was sent.
   * @param readsFrom The state version from which it is also a read lease.
   * @param extendedMs Its length, if the controller has granted more than the configured one.
   */
  renewed(session: number, sentMs: number, readsFrom?: number, extendedMs: number = 0): void {
    if (session < this.#session) return;
    if (session > this.#session) this.ended();
    this.#session = session;
    const deadlineMs = sentMs + Math.max(this.#usableMs, usableMs(extendedMs));
    this.#deadlineMs = Math.max(this.#deadlineMs, deadlineMs);
    if (readsFrom === undefined) return;
    const granted = { fromVersion: readsFrom, deadlineMs };
    this.#readLeases = [granted, ...this.#readLeases].slice(0, MAX_READ_LEASES);
  }

  /** Resets the lease, so that any session number is accepted next. */
  forget(): void {
    this.ended();
    this.#session = 0;
  }

  /** Invalidates the lease when its session ends or is abandoned. */
  ended(): void {
    this.#deadlineMs = -Infinity;
    this.#readLeases = [];
  }

  /** Whether no partition can commit without the replicas that this version of the state lists as in sync here. */
  permitsReads(version: number, now: Instant): boolean {
    const nowMs = this.timeOf(now);
    for (const { fromVersion, deadlineMs } of this.#readLeases) {
      assert(deadlineMs <= this.#deadlineMs, "a read lease ends with its session's lease");
      if (fromVersion <= version && nowMs < deadlineMs) return true;
    }
    return false;
  }

  /** Until when {@link permitsReads} holds for a version, on the monotonic clock. */
  readsUntilMs(version: number): number {
    const usable = this.#readLeases.filter(({ fromVersion }) => fromVersion <= version);
    return Math.max(...usable.map(({ deadlineMs }) => deadlineMs)) - this.#time.forwardStepsMs;
  }

  /** Whether the lease is valid. */
  holds(now: Instant): boolean {
    return this.timeOf(now) < this.#deadlineMs;
  }
}
