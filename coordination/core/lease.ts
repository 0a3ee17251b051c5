/**
 * An instant on both clocks: the monotonic clock stops during suspend, and the wall clock can be
 * set back.
 */
export interface Instant {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** The fraction of a lease that a member uses, which tolerates 10 % clock drift. */
const USABLE_FRACTION = 0.9;
/** Smaller steps of the wall clock are noise from its resolution. */
const MIN_STEP_MS = 2;

/** A member's lease. It runs from when the renewal was sent, on whichever clock advances more. */
export class SessionLease {
  readonly #usableMs: number;
  #session = 0;
  #monotonicMs = -Infinity;
  #wallMs = -Infinity;
  /** How far the wall clock was ahead of the monotonic clock at the last check. */
  #offsetMs = -Infinity;
  /** When the wall clock was seen to step back, within the last lease. */
  #stepsBack: readonly Instant[] = [];

  constructor(leaseMs: number) {
    this.#usableMs = leaseMs * USABLE_FRACTION;
  }

  /** The lease's session, or 0. */
  get session(): number {
    return this.#session;
  }

  /** When it expires unless renewed, on the monotonic clock. */
  get untilMs(): number {
    return this.#monotonicMs;
  }

  /** Records an opened or renewed session, given when the request was sent. */
  renewed(session: number, asked: Instant): void {
    if (session < this.#session) return;
    const longer = session > this.#session ||
      asked.monotonicMs + this.#usableMs > this.#monotonicMs;
    if (!longer) return;
    this.#session = session;
    this.#monotonicMs = asked.monotonicMs + this.#usableMs;
    this.#wallMs = asked.wallMs + this.#usableMs;
    for (const step of this.#stepsBack) {
      if (step.monotonicMs >= asked.monotonicMs) this.#followWallClock(step);
    }
  }

  /** Resets the lease, so that any session number is accepted next. */
  forget(): void {
    this.ended();
    this.#session = 0;
  }

  /** Invalidates the lease when its session ends or is abandoned. */
  ended(): void {
    this.#monotonicMs = -Infinity;
    this.#wallMs = -Infinity;
  }

  /** Records an observed expiry, so that setting the wall clock back cannot revive the lease. */
  lapsed(): void {
    this.#wallMs = -Infinity;
  }

  /** Whether the lease is valid. */
  holds(now: Instant): boolean {
    const { monotonicMs, wallMs } = now;
    if (wallMs - monotonicMs < this.#offsetMs - MIN_STEP_MS) {
      const sinceMs = monotonicMs - this.#usableMs;
      this.#stepsBack = [...this.#stepsBack.filter((step) => step.monotonicMs > sinceMs), now];
    }
    this.#offsetMs = wallMs - monotonicMs;
    this.#followWallClock(now);
    return monotonicMs < this.#monotonicMs && wallMs < this.#wallMs;
  }

  /** A wall clock that was set back must not hide the next suspend. Its resolution is 1 ms. */
  #followWallClock({ monotonicMs, wallMs }: Instant): void {
    this.#wallMs = Math.min(this.#wallMs, wallMs + 1 + this.#monotonicMs - monotonicMs);
  }
}
