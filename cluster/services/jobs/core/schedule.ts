/** The first planned instant after another, in wall time; `Infinity`: there is none. */
export type Schedule = (afterMs: number) => number;

/** The due times within an interval. */
export interface DueTimes {
  /** Exact up to {@link MAX_COUNTED}; beyond, estimated from the pace of those. */
  readonly count: number;
  /** The last of them; where there is none, the start of the span. */
  readonly latestMs: number;
}

/** Limits the enumeration, so that an outage of a year does not block the event loop. */
export const MAX_COUNTED = 1_000;

/** The planned instants after `afterMs`, up to and including `untilMs`. */
export function dueTimesBetween(next: Schedule, afterMs: number, untilMs: number): DueTimes {
  let latestMs = afterMs;
  for (let count = 0; count < MAX_COUNTED; count++) {
    const dueMs = next(latestMs);
    if (dueMs > untilMs) return { count, latestMs };
    latestMs = dueMs;
  }
  const firstMs = next(afterMs);
  const periodMs = (latestMs - firstMs) / (MAX_COUNTED - 1);
  // Bisection: nothing is planned after `highMs`, up to `untilMs`.
  for (let highMs = untilMs; latestMs < highMs;) {
    const middleMs = Math.floor((latestMs + highMs) / 2);
    const dueMs = next(middleMs);
    if (dueMs <= untilMs) latestMs = dueMs;
    else highMs = middleMs;
  }
  return { count: 1 + Math.round((latestMs - firstMs) / periodMs), latestMs };
}
