/** An instant by both clocks: the monotonic one stands still while a machine sleeps, the other can be set back. */
export interface Instant {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** Share of a lease for which a member believes in it: clocks may differ by a tenth. */
const BELIEF = 0.9;

/** How long a member may believe that its session lives. Counted from when it asked, by whichever clock says more. */
export class Lease {
  readonly #beliefMs: number;
  #session = 0;
  #monotonicMs = -Infinity;
  #wallMs = -Infinity;

  constructor(leaseMs: number) {
    this.#beliefMs = leaseMs * BELIEF;
  }

  /** The session that the belief is about. 0: none. */
  get session(): number {
    return this.#session;
  }

  /** The instant of the monotonic clock at which it ends, if nothing renews it. */
  get untilMs(): number {
    return this.#monotonicMs;
  }

  /** A session was renewed, or opened; `asked` is when that was asked for. */
  renewed(session: number, asked: Instant): void {
    if (session < this.#session) return;
    const longer = session > this.#session ||
      asked.monotonicMs + this.#beliefMs > this.#monotonicMs;
    if (!longer) return;
    this.#session = session;
    this.#monotonicMs = asked.monotonicMs + this.#beliefMs;
    this.#wallMs = asked.wallMs + this.#beliefMs;
  }

  /** Forgets the session: what comes next has nothing to do with it. */
  forget(): void {
    this.ended();
    this.#session = 0;
  }

  /** The session is over, as the controller said, or is to be given up. */
  ended(): void {
    this.#monotonicMs = -Infinity;
    this.#wallMs = -Infinity;
  }

  /** The belief was seen to be over. Only a later renewal brings it back, not a wall clock that is set back. */
  lapsed(): void {
    this.#wallMs = -Infinity;
  }

  /** Whether the session lives for certain. */
  holds({ monotonicMs, wallMs }: Instant): boolean {
    // A wall clock that was set back must not hide the next sleep. It counts whole milliseconds.
    this.#wallMs = Math.min(this.#wallMs, wallMs + 1 + this.#monotonicMs - monotonicMs);
    return monotonicMs < this.#monotonicMs && wallMs < this.#wallMs;
  }
}
