import type { KeyHash } from "../table/hash.ts";
import { SortedNumbers } from "../table/sorted_numbers.ts";
import { END_CURSOR, type Table } from "../table/table.ts";

/** The keys of a page, and the next cursor. */
export interface KeyPage {
  readonly keys: string[];
  readonly cursor: number;
}

/**
 * Finds the keys of a table that share a prefix up to their `depth`th separator, in the order of a
 * scan. It holds the hashes of both, so it needs no change when entries move between slots.
 *
 * The pages of the first scan build it. It has exactly the keys whose hash is below `#builtCursor`.
 */
export class PrefixIndex {
  readonly separator: string;
  readonly depth: number;
  readonly #table: Table;
  readonly #hash: KeyHash;
  readonly #places = new SortedNumbers();
  #builtCursor = 0;

  constructor(table: Table, hash: KeyHash, separator: string, depth: number) {
    this.#table = table;
    this.#hash = hash;
    this.separator = separator;
    this.depth = depth;
  }

  get bytes(): number {
    return this.#places.bytes;
  }

  /** Call after a key was added to the table. */
  add(key: string): void {
    const place = this.#placeOf(key);
    if (place !== undefined) this.#places.add(place);
  }

  /** Call after a key was deleted from the table. */
  delete(key: string): void {
    const place = this.#placeOf(key);
    if (place !== undefined) this.#places.delete(place);
  }

  /** A page of about `maxBytes`, which may include keys without the prefix. */
  page(prefix: string, cursor: number, maxBytes: number): KeyPage {
    const table = this.#table;
    if (cursor >= this.#builtCursor) {
      const page = scanKeys(table, cursor, maxBytes);
      if (cursor > this.#builtCursor) return page;
      this.#builtCursor = page.cursor;
      for (const key of page.keys) this.add(key);
      return page;
    }
    const first = this.#firstPlaceOf(prefix);
    const keys: string[] = [];
    let bytes = 0, lastHash = -1;
    for (const place of this.#places.from(first + cursor)) {
      const hash = place - first;
      if (hash >= END_CURSOR) break;
      if (hash === lastHash) continue;
      if (bytes >= maxBytes) return { keys, cursor: hash };
      for (const slot of table.slotsOf(lastHash = hash)) {
        keys.push(table.keyAt(slot));
        bytes += table.bytesAt(slot);
      }
    }
    return { keys, cursor: this.#builtCursor };
  }

  /** `undefined`: the key does not belong into the index. */
  #placeOf(key: string): number | undefined {
    const start = this.#table.prefix.length;
    let end = start;
    for (let found = 0; found < this.depth; found++) {
      end = key.indexOf(this.separator, end) + 1;
      if (end === 0) return undefined;
    }
    const hash = this.#hash(key, start);
    return hash < this.#builtCursor ? this.#firstPlaceOf(key.slice(0, end)) + hash : undefined;
  }

  /** A place has 21 bits of the prefix's hash above the 32 of the key's. */
  #firstPlaceOf(prefix: string): number {
    return (this.#hash(prefix, this.#table.prefix.length) >>> 11) * END_CURSOR;
  }
}

export function scanKeys(table: Table, from: number, maxBytes: number): KeyPage {
  const { slots, cursor } = table.scan(from, maxBytes);
  return { keys: slots.map((slot) => table.keyAt(slot)), cursor };
}
