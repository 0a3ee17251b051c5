import type { Index } from "../../core/entry.ts";

/** A live segment. */
export interface WalSegment {
  /** The file name. */
  readonly name: string;
  /** The sequence number, from 1. */
  readonly seq: number;
  /** The file size in bytes. */
  readonly capacity: number;
  /** The offset after the header and the first batch. */
  readonly start: number;
  /** The highest entry index, including overwritten entries, or 0 if there are none. */
  readonly maxIndex: Index;
  /** The number of entries, including overwritten ones. */
  readonly entries: number;
}

/** A preallocated file that becomes the next segment. */
export const SPARE_FILE = "spare.log";

/** The spare's name during preallocation. */
export const SPARE_TEMPORARY_FILE = "spare.tmp";

/**
 * Returns the leading segments with no entries after `through`, excluding the active one.
 *
 * @param segments Oldest first.
 * @param through An index covered by a durably marked snapshot.
 */
export function obsoleteSegments(
  segments: readonly WalSegment[],
  through: Index,
): readonly WalSegment[] {
  const closed = segments.slice(0, -1);
  const firstNeeded = closed.findIndex(({ maxIndex }) => maxIndex > through);
  return firstNeeded < 0 ? closed : closed.slice(0, firstNeeded);
}
