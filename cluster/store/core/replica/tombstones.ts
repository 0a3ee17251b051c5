/**
 * A tombstone deletes all entries of a group with one write. It hides those whose position is lower
 * than its own, and the leader deletes them later. Logs, snapshots and the database keep positions,
 * so every copy hides the same entries.
 *
 * @module
 */
import type { Change, Write } from "../change.ts";
import { TOMBSTONES } from "../keys.ts";
import type { Value } from "../operation.ts";

type Page = [name: string, text: string][];

interface Entries {
  readonly groups: ReadonlyMap<string, ReadonlySet<string>>;
  peek(key: string): Value;
}

/** The write that clears a group. Other writes of the same change stay visible. */
export function tombstoneOf(group: string): readonly [key: string, text: string] {
  return [TOMBSTONES + group, "1"];
}

/** Yields the visible entries of a group by name, and returns the last page. Each page reads at most `maxKeys` keys. */
export function* pagesOfGroup(
  entries: Entries,
  group: string,
  maxKeys: number,
): Generator<Page, Page> {
  const clearedIndex = entries.groups.has(TOMBSTONES)
    ? entries.peek(TOMBSTONES + group).position
    : 0;
  let page: Page = [];
  let count = 0;
  for (const key of entries.groups.get(group) ?? []) {
    const { text, position } = entries.peek(key);
    if (text !== null && position >= clearedIndex) page.push([key.slice(group.length), text]);
    if (++count % maxKeys > 0) continue;
    yield page;
    page = [];
  }
  return page;
}

/** Returns a test for the entries that the present tombstones hide, and those of `tail`. Later writes do not affect it. */
export function hiddenIn(
  entries: Entries,
  tail: readonly Change[] = [],
): (key: string, position: number) => boolean {
  const indexes = new Map<string, number>();
  for (const key of entries.groups.get(TOMBSTONES) ?? []) {
    indexes.set(key.slice(TOMBSTONES.length), entries.peek(key).position);
  }
  for (const { position, writes } of tail) {
    for (const [key, text] of writes) {
      if (text === null || !key.startsWith(TOMBSTONES)) continue;
      indexes.set(key.slice(TOMBSTONES.length), position);
    }
  }
  if (indexes.size === 0) return () => false;
  return (key, position) => position < (indexes.get(key.slice(0, key.indexOf("\0", 1) + 1)) ?? 0);
}

/**
 * Yields the deletions of what each tombstone hides, and then that of the tombstone. Each batch reads
 * at most `maxKeys` entries, and must be appended at once, or the generator must be dropped.
 *
 * @param isDirty Whether an uncommitted change writes a key.
 */
export function* hiddenDeletions(
  entries: Entries,
  isDirty: (key: string) => boolean,
  maxKeys: number,
): Generator<Write[], undefined> {
  for (const tombstone of [...entries.groups.get(TOMBSTONES) ?? []]) {
    yield* deletionsUnder(tombstone, entries, isDirty, maxKeys);
  }
}

function* deletionsUnder(
  tombstone: string,
  entries: Entries,
  isDirty: (key: string) => boolean,
  maxKeys: number,
): Generator<Write[], undefined> {
  const clearedIndex = entries.peek(tombstone).position;
  const keys = entries.groups.get(tombstone.slice(TOMBSTONES.length)) ?? new Set();
  let deletions: Write[] = [];
  let count = 0;
  // Keys that are added meanwhile come last, and are visible.
  for (const key of keys.values().take(keys.size)) {
    if (entries.peek(key).position < clearedIndex && !isDirty(key)) deletions.push([key, null]);
    if (++count % maxKeys > 0) continue;
    yield deletions;
    deletions = [];
  }
  const isReplaced = entries.peek(tombstone).position !== clearedIndex || isDirty(tombstone);
  yield isReplaced ? deletions : [...deletions, [tombstone, null]];
}
