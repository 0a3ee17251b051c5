import type { KeyHash } from "../../table/hash.ts";
import { SortedNumbers } from "../../table/sorted_numbers.ts";
import { END_CURSOR, type Table } from "../../table/table.ts";
import type { Prefix } from "./prefix.ts";
import { firstPlaceOf, type PrefixColumn } from "./prefix_table.ts";

/** The keys of a page, and the next cursor. */
export interface KeyPage {
  readonly keys: readonly string[];
  /** The keys are in these slots until the next deletion. */
  readonly slots: readonly number[];
  readonly cursor: number;
  /** The size of the page's entries, with or without the prefix. */
  readonly visitedBytes: number;
}

/** A last page without keys. */
export const NO_KEYS: KeyPage = { keys: [], slots: [], cursor: END_CURSOR, visitedBytes: 0 };

/**
 * Finds the keys of a table that share a prefix up to their `depth`th separator, in the order of a
 * scan. It holds the hashes of both, so it needs no change when entries move between slots.
 *
 * The pages of the first scan build it. It has exactly the keys whose hash is below `#builtCursor`.
 */
export class PrefixIndex {
  readonly separator: string;
  readonly depth: number;
  readonly table: Table;
  readonly #hash: KeyHash;
  readonly #places = new SortedNumbers();
  readonly #openColumn: (places: SortedNumbers) => PrefixColumn;
  #builtCursor = 0;
  /** The member's table of prefixes mirrors the index once it is finished. */
  #column: PrefixColumn | undefined;

  constructor(
    table: Table,
    hash: KeyHash,
    { separator, depth }: Prefix,
    openColumn: (places: SortedNumbers) => PrefixColumn,
  ) {
    this.table = table;
    this.#hash = hash;
    this.separator = separator;
    this.depth = depth;
    this.#openColumn = openColumn;
  }

  get bytes(): number {
    return this.#places.bytes;
  }

  /** Call after a key was added to the table. */
  add(key: string): void {
    const place = this.#placeOf(key);
    if (place === undefined) return;
    this.#places.add(place);
    this.#column?.added(place);
  }

  /** Call after a key was deleted from the table. */
  delete(key: string): void {
    const place = this.#placeOf(key);
    if (place === undefined) return;
    const gap = this.#places.delete(place);
    this.#column?.deleted(place, gap);
  }

  /** Call once when the index is dropped. */
  close(): void {
    this.#column?.close();
  }

  /** The keys with a prefix in a page of about `maxBytes`. */
  page(prefix: Prefix, cursor: number, maxBytes: number): KeyPage {
    const table = this.table;
    if (cursor >= this.#builtCursor) {
      const page = table.scan(cursor, maxBytes);
      if (cursor === this.#builtCursor) {
        this.#builtCursor = page.cursor;
        for (const slot of page.slots) this.add(table.keyAt(slot));
        if (page.cursor === END_CURSOR) this.#column ??= this.#openColumn(this.#places);
      }
      return matchesOf(table, prefix, page);
    }
    const first = firstPlaceOf(prefix.hashBy(this.#hash));
    let hash = this.#places.ceiling(first + cursor) - first;
    if (hash >= END_CURSOR && this.#builtCursor === END_CURSOR) return NO_KEYS;
    const slots: number[] = [];
    for (let bytes = 0; hash < END_CURSOR && bytes < maxBytes;) {
      for (const slot of table.slotsOf(hash)) {
        slots.push(slot);
        bytes += table.bytesAt(slot);
      }
      hash = this.#places.ceiling(first + hash + 1) - first;
    }
    return matchesOf(table, prefix, { slots, cursor: Math.min(hash, this.#builtCursor) });
  }

  /** `undefined`: the key does not belong into the index. */
  #placeOf(key: string): number | undefined {
    const start = this.table.prefix.length;
    let end = start;
    for (let found = 0; found < this.depth; found++) {
      end = key.indexOf(this.separator, end) + 1;
      if (end === 0) return undefined;
    }
    const hash = this.#hash(key, start);
    if (hash >= this.#builtCursor) return undefined;
    return firstPlaceOf(this.#hash(key.slice(0, end), start)) + hash;
  }
}

/** The keys with a prefix among the slots of a page. */
export function matchesOf(
  table: Table,
  prefix: Prefix,
  { slots, cursor }: ReturnType<Table["scan"]>,
): KeyPage {
  const keys: string[] = [], matches: number[] = [];
  let visitedBytes = 0;
  for (const slot of slots) {
    visitedBytes += table.bytesAt(slot);
    if (!table.keyStartsWith(slot, prefix.text)) continue;
    keys.push(table.keyAt(slot));
    matches.push(slot);
  }
  return { keys, slots: matches, cursor, visitedBytes };
}
