/** A histogram of durations. Frozen. */
export interface DurationStats {
  /** The number of observations. */
  readonly count: number;
  /** Their sum in milliseconds. */
  readonly sumMs: number;
  /** Cumulative counts by ascending upper bound in milliseconds. */
  readonly atMost: readonly (readonly [ms: number, count: number])[];
}

/** From 1/8 to 8192, doubling. */
const BOUNDS_MS: readonly number[] = Array.from({ length: 17 }, (_, at) => 2 ** (at - 3));

/** Records durations in constant memory. */
export class Durations {
  readonly #boundsMs: readonly number[];
  #sumMs = 0;
  /** The last bucket counts durations above all bounds. */
  readonly #counts: number[];

  /** @param boundsMs Ascending bucket bounds. Default: from 1/8 to 8192, doubling. */
  constructor(boundsMs: readonly number[] = BOUNDS_MS) {
    this.#boundsMs = boundsMs;
    this.#counts = new Array(boundsMs.length + 1).fill(0);
  }

  /** Records a duration `times` times. */
  add(ms: number, times: number = 1): void {
    this.#sumMs += ms * times;
    let at = 0;
    while (at < this.#boundsMs.length && ms > this.#boundsMs[at]!) at++;
    this.#counts[at]! += times;
  }

  /** A snapshot of the histogram. */
  get stats(): DurationStats {
    let count = 0;
    const atMost = this.#boundsMs.map((ms, at) =>
      Object.freeze([ms, count += this.#counts[at]!] as const)
    );
    count += this.#counts[this.#boundsMs.length]!;
    return Object.freeze({ count, sumMs: this.#sumMs, atMost: Object.freeze(atMost) });
  }
}
