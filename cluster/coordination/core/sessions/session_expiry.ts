/** The timer of one subject. */
interface Timer {
  atMs: number;
  elapsedMs: number;
  expired: boolean;
}

/**
 * Tracks how long each session, or each member without one, has been unreachable.
 *
 * Time accrues per tick, with a cap, so that a pause of the controller expires nothing. A new
 * controller starts all timers at 0, and therefore waits a full timeout.
 */
export class ExpiryTracker<Subject extends string | number> {
  readonly #limitMs: number;
  readonly #maxStepMs: number;
  readonly #subjects = new Map<Subject, Timer>();
  #lastTickMs: number;

  /**
   * @param limitMs The timeout.
   * @param maxStepMs The most that one tick adds.
   * @param nowMs Monotonic time, as in all methods.
   */
  constructor(limitMs: number, maxStepMs: number, nowMs: number) {
    this.#limitMs = limitMs;
    this.#maxStepMs = maxStepMs;
    this.#lastTickMs = nowMs;
  }

  /**
   * Advances the timers of all current subjects.
   *
   * @param limitOf A subject's own timeout.
   * @returns The expired subjects, which can no longer be renewed.
   */
  tick(
    subjects: Iterable<Subject>,
    nowMs: number,
    limitOf?: (subject: Subject) => number | undefined,
  ): readonly Subject[] {
    const all = new Set(subjects);
    for (const subject of this.#subjects.keys()) {
      if (!all.has(subject)) this.#subjects.delete(subject);
    }
    const over: Subject[] = [];
    for (const subject of all) {
      const timer = this.#of(subject, nowMs);
      const sinceMs = nowMs - Math.max(this.#lastTickMs, timer.atMs);
      timer.elapsedMs += Math.min(Math.max(0, sinceMs), this.#maxStepMs);
      timer.expired ||= timer.elapsedMs >= (limitOf?.(subject) ?? this.#limitMs);
      if (timer.expired) over.push(subject);
    }
    this.#lastTickMs = nowMs;
    return over;
  }

  /** Resets a subject's timer. @returns `false` if it has already expired. */
  renew(subject: Subject, nowMs: number): boolean {
    const timer = this.#of(subject, nowMs);
    if (timer.expired) return false;
    timer.atMs = nowMs;
    timer.elapsedMs = 0;
    return true;
  }

  /** When a subject was last renewed, if it is known. */
  lastContactMs(subject: Subject): number | undefined {
    return this.#subjects.get(subject)?.atMs;
  }

  /** Whether a subject can no longer be renewed. */
  hasExpired(subject: Subject): boolean {
    return this.#subjects.get(subject)?.expired === true;
  }

  /** Expires a subject immediately. */
  end(subject: Subject, nowMs: number): void {
    this.#of(subject, nowMs).expired = true;
  }

  #of(subject: Subject, nowMs: number): Timer {
    let timer = this.#subjects.get(subject);
    if (timer === undefined) {
      timer = { atMs: nowMs, elapsedMs: 0, expired: false };
      this.#subjects.set(subject, timer);
    }
    return timer;
  }
}
