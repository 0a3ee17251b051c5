import type { Write } from "../../../store/core/change.ts";

/** In characters. At three bytes each, it is far below the largest change. */
const MAX_SLICE_LENGTH = 4 * 1024 * 1024;

/**
 * Splits writes that are too many for one change, so that a leader may stop after any slice. The
 * counters of tokens come first, as they cover the grants. Deletes come last, as a session's
 * registration may end only once its grants are stored.
 */
export function slicesOf(
  writes: readonly (readonly [key: string, text: string | null])[],
): readonly (readonly Write[])[] {
  type One = (typeof writes)[number];
  const lengthOf = ([key, text]: One) => key.length + (text?.length ?? 0);
  if (writes.reduce((sum, write) => sum + lengthOf(write), 0) <= MAX_SLICE_LENGTH) return [writes];
  const rankOf = ([, text]: One) => text === null ? 2 : /^\d/.test(text) ? 0 : 1;
  const slices: Write[][] = [];
  let length = Infinity;
  for (const write of writes.toSorted((a, b) => rankOf(a) - rankOf(b))) {
    if ((length += lengthOf(write)) <= MAX_SLICE_LENGTH) slices.at(-1)!.push(write);
    else {
      slices.push([write]);
      length = lengthOf(write);
    }
  }
  return slices;
}
