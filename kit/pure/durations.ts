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

/** Users' queries name these bounds, so none may be removed. */
// deno-fmt-ignore
const ROUND_BOUNDS_MS: readonly number[] = [
  0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 500, 1_000, 2_500, 5_000, 10_000, 20_000, 30_000,
  60_000, 120_000, 300_000, 600_000, 1_500_000, 3_600_000,
];

/** Round bucket bounds in a range, with its ends. Each is at most 2.5 times the one before. */
export function roundBoundsMs(minMs: number, maxMs: number): readonly number[] {
  return ROUND_BOUNDS_MS.filter((ms) => ms >= minMs && ms <= maxMs);
}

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
