const UNITS = ["ns", "µs", "ms", "s"] as const;

/** A duration given in nanoseconds, with three digits in the unit that suits it: `104 ns`, `1.57 ms`, `1.52 s`. Absent or NaN: `–`. */
export function showTime(ns: number | undefined): string {
  if (ns === undefined || Number.isNaN(ns)) return "–";
  let value = ns;
  let unit = 0;
  // What rounds up to 1000 belongs to the next unit. Parts of a nanosecond mean nothing.
  while (unit < UNITS.length - 1 && Math.round(value) >= 1000) {
    value /= 1000;
    unit++;
  }
  const digits = unit === 0 || value >= 99.95 ? 0 : value >= 9.995 ? 1 : 2;
  return `${value.toFixed(digits)} ${UNITS[unit]}`;
}

/** The ratio of their time to ours, such as `4.8×`. */
export function showRatio(theirs: number | undefined, ours: number | undefined): string {
  return theirs === undefined || ours === undefined ? "–" : `${(theirs / ours).toFixed(1)}×`;
}
