/** How long something took, each time. Frozen. */
export interface DurationStats {
  /** How often it was done. */
  readonly count: number;
  /** Milliseconds of all together. */
  readonly sumMs: number;
  /** How many took at most so many milliseconds: bounds ascend, and the counts grow with them. */
  readonly atMost: readonly (readonly [ms: number, count: number])[];
}

/** From 1/8 to 8192, doubling. */
const BOUNDS_MS: readonly number[] = Array.from({ length: 17 }, (_, at) => 2 ** (at - 3));

/** Counts how long something takes, in as little memory for a million times as for one. */
export class Durations {
  readonly #boundsMs: readonly number[];
  #sumMs = 0;
  /** The last one: longer than any bound. */
  readonly #counts: number[];

  /** @param boundsMs Where one count ends and the next begins, ascending. Default: from 1/8 to 8192, doubling. */
  constructor(boundsMs: readonly number[] = BOUNDS_MS) {
    this.#boundsMs = boundsMs;
    this.#counts = new Array(boundsMs.length + 1).fill(0);
  }

  /** It took this long, `times` more. */
  add(ms: number, times: number = 1): void {
    this.#sumMs += ms * times;
    let at = 0;
    while (at < this.#boundsMs.length && ms > this.#boundsMs[at]!) at++;
    this.#counts[at]! += times;
  }

  /** The counts now. */
  get stats(): DurationStats {
    let count = 0;
    const atMost = this.#boundsMs.map((ms, at) =>
      Object.freeze([ms, count += this.#counts[at]!] as const)
    );
    count += this.#counts[this.#boundsMs.length]!;
    return Object.freeze({ count, sumMs: this.#sumMs, atMost: Object.freeze(atMost) });
  }
}
