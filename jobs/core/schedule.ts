/** The first planned instant after another, in wall time; `Infinity`: there is none. */
export type Schedule = (afterMs: number) => number;

/** Planned instants of a span of time. */
export interface Dues {
  /** Exact up to {@link MOST_COUNTED}; beyond, estimated from the pace of those. */
  readonly count: number;
  /** The last of them; where there is none, the start of the span. */
  readonly latestMs: number;
}

/** So many are looked at one by one: an outage of a year must not block the thread. */
export const MOST_COUNTED = 1_000;

/** The planned instants after `afterMs`, up to and with `untilMs`. */
export function duesBetween(next: Schedule, afterMs: number, untilMs: number): Dues {
  let latestMs = afterMs;
  for (let count = 0; count < MOST_COUNTED; count++) {
    const dueMs = next(latestMs);
    if (dueMs > untilMs) return { count, latestMs };
    latestMs = dueMs;
  }
  const firstMs = next(afterMs);
  const periodMs = (latestMs - firstMs) / (MOST_COUNTED - 1);
  // Bisection: nothing is planned after `highMs`, up to `untilMs`.
  for (let highMs = untilMs; latestMs < highMs;) {
    const middleMs = Math.floor((latestMs + highMs) / 2);
    const dueMs = next(middleMs);
    if (dueMs <= untilMs) latestMs = dueMs;
    else highMs = middleMs;
  }
  return { count: 1 + Math.round((latestMs - firstMs) / periodMs), latestMs };
}
