/**
 * Quantities as people read them.
 *
 * @module
 */

/** `1 copy`, `2 copies`. */
export function counted(count: number, one: string, many: string = `${one}s`): string {
  return `${count} ${count === 1 ? one : many}`;
}

/** `40 ms`, `12 s`, `3 min`, `5 h`, `2 d`. */
export function duration(ms: number): string {
  if (ms < 1_000) return `${Math.floor(ms)} ms`;
  if (ms < 120_000) return `${Math.floor(ms / 1_000)} s`;
  if (ms < 7_200_000) return `${Math.floor(ms / 60_000)} min`;
  return ms < 172_800_000 ? `${Math.floor(ms / 3_600_000)} h` : `${Math.floor(ms / 86_400_000)} d`;
}

/** `512 B`, `1.5 MiB`. */
export function size(bytes: number): string {
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const power = Math.max(0, units.findLastIndex((_, i) => bytes >= 1_024 ** i));
  return `${(bytes / 1_024 ** power).toFixed(power === 0 ? 0 : 1)} ${units[power]}`;
}

/** `25 %` of 0.25. */
export function percent(fraction: number, digits = 0): string {
  return `${(100 * fraction).toFixed(digits)} %`;
}

const COMPACT = { notation: "compact", maximumSignificantDigits: 3 } as const;
let compactFormat: Intl.NumberFormat | undefined;

/** `0.25`, `980`, `12.3K`. */
export function compact(value: number): string {
  return (compactFormat ??= new Intl.NumberFormat("en", COMPACT)).format(value);
}
