/** What is known of one subject. */
interface Heard {
  atMs: number;
  silentMs: number;
  ending: boolean;
}

/**
 * How long the controller has not heard of each session, or of each member without one. Silence is counted by its own looks, and one look adds
 * so much at most: so its own pause is nobody's silence. A new controller begins at 0 for all, and so waits for the whole time before it acts.
 */
export class Silence<Subject extends string | number> {
  readonly #limitMs: number;
  readonly #mostMs: number;
  readonly #subjects = new Map<Subject, Heard>();
  #lookedMs: number;

  /**
   * @param limitMs Silence after which it is over.
   * @param mostMs What one look adds, at most.
   * @param nowMs Monotonic time, as everywhere here.
   */
  constructor(limitMs: number, mostMs: number, nowMs: number) {
    this.#limitMs = limitMs;
    this.#mostMs = mostMs;
    this.#lookedMs = nowMs;
  }

  /**
   * Looks at all subjects there are.
   *
   * @param limitOf A limit that a subject has of its own.
   * @returns Those that were silent for too long: they are to be ended, and count as heard no more.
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

  /** Notes that a subject was heard. @returns Whether that counts: not once its end has begun. */
  heard(subject: Subject, nowMs: number): boolean {
    const heard = this.#of(subject, nowMs);
    if (heard.ending) return false;
    heard.atMs = nowMs;
    heard.silentMs = 0;
    return true;
  }

  /** When a subject was heard last; `undefined` when it was not. */
  heardMs(subject: Subject): number | undefined {
    return this.#subjects.get(subject)?.atMs;
  }

  /** Ends a subject on purpose: it counts as heard no more. */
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
