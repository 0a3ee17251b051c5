import type { State } from "../state.ts";

type Table = State["partitions"];

/** All consumers of a commit compare the same two tables. */
let cached: {
  readonly before: Table | undefined;
  readonly after: Table;
  readonly ids: readonly number[];
} | undefined;

/** The partitions whose records differ, in ascending order. Without `before`, all of them. */
export function changedPartitions(before: Table | undefined, after: Table): readonly number[] {
  if (before === after) return [];
  if (cached?.after === after && cached.before === before) return cached.ids;
  // Copied first, as frozen arrays are slow to index.
  const [old, records] = [[...before ?? []], [...after]];
  const ids: number[] = [];
  for (let id = 0; id < records.length; id++) if (records[id] !== old[id]) ids.push(id);
  cached = { before, after, ids };
  return ids;
}
