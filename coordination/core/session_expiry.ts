/** The timer of one subject. */
interface Heard {
  atMs: number;
  silentMs: number;
  ending: boolean;
}

/**
 * Tracks how long each session, or each member without one, has been unreachable.
 *
 * Time accrues per tick, with a cap, so that a pause of the controller expires nothing. A new
 * controller starts all timers at 0, and therefore waits a full timeout.
 */
export class Silence<Subject extends string | number> {
  readonly #limitMs: number;
  readonly #mostMs: number;
  readonly #subjects = new Map<Subject, Heard>();
  #lookedMs: number;

  /**
   * @param limitMs The timeout.
   * @param maxStepMs The most that one tick adds.
   * @param nowMs Monotonic time, as in all methods.
   */
  constructor(limitMs: number, mostMs: number, nowMs: number) {
    this.#limitMs = limitMs;
    this.#mostMs = mostMs;
    this.#lookedMs = nowMs;
  }

  /**
   * Advances the timers of all current subjects.
   *
   * @param limitOf A subject's own timeout.
   * @returns The expired subjects, which can no longer be renewed.
   */
  look(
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
      const heard = this.#of(subject, nowMs);
      const sinceMs = nowMs - Math.max(this.#lookedMs, heard.atMs);
      heard.silentMs += Math.min(Math.max(0, sinceMs), this.#mostMs);
      heard.ending ||= heard.silentMs >= (limitOf?.(subject) ?? this.#limitMs);
      if (heard.ending) over.push(subject);
    }
    this.#lookedMs = nowMs;
    return over;
  }

  /** Resets a subject's timer. @returns `false` if it has already expired. */
  heard(subject: Subject, nowMs: number): boolean {
    const heard = this.#of(subject, nowMs);
    if (heard.ending) return false;
    heard.atMs = nowMs;
    heard.silentMs = 0;
    return true;
  }

  /** When a subject was last renewed, if it is known. */
  heardMs(subject: Subject): number | undefined {
    return this.#subjects.get(subject)?.atMs;
  }

  /** Expires a subject immediately. */
  end(subject: Subject, nowMs: number): void {
    this.#of(subject, nowMs).ending = true;
  }

  #of(subject: Subject, nowMs: number): Heard {
    let heard = this.#subjects.get(subject);
    if (heard === undefined) {
      heard = { atMs: nowMs, silentMs: 0, ending: false };
      this.#subjects.set(subject, heard);
    }
    return heard;
  }
}
