import { OrderedSet, type Place } from "../../kit/pure/ordered_set.ts";
import type { KeyHash } from "../table/hash.ts";
import type { Table } from "../table/table.ts";

/** A key in three arrays, with their spare capacity. */
const KEY_BYTES = 32;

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
  readonly #places = new OrderedSet();
  #builtCursor = 0;

  constructor(table: Table, hash: KeyHash, separator: string, depth: number) {
    this.#table = table;
    this.#hash = hash;
    this.separator = separator;
    this.depth = depth;
  }

  get bytes(): number {
    return this.#places.size * KEY_BYTES;
  }

  /** Call after a key was added to the table. */
  add(key: string): void {
    const place = this.#placeOf(key);
    if (place !== undefined) this.#places.add(place, "");
  }

  /** Call after a key was deleted from the table. Another key may share both hashes. */
  delete(key: string): void {
    const table = this.#table, place = this.#placeOf(key);
    if (place === undefined) return;
    const isShared = table.slotsOf(place.order)
      .some((slot) => this.#placeOf(table.keyAt(slot))?.score === place.score);
    if (!isShared) this.#places.delete(place);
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
    const score = this.#hash(prefix, table.prefix.length);
    const keys: string[] = [];
    let bytes = 0;
    for (const place of this.#places.from({ score, order: cursor - 1 })) {
      if (place.score !== score) break;
      if (bytes >= maxBytes) return { keys, cursor: place.order };
      for (const slot of table.slotsOf(place.order)) {
        keys.push(table.keyAt(slot));
        bytes += table.bytesAt(slot);
      }
    }
    return { keys, cursor: this.#builtCursor };
  }

  /** `undefined`: the key does not belong into the index. */
  #placeOf(key: string): Place | undefined {
    const start = this.#table.prefix.length;
    let end = start;
    for (let found = 0; found < this.depth; found++) {
      end = key.indexOf(this.separator, end) + 1;
      if (end === 0) return undefined;
    }
    const order = this.#hash(key, start);
    if (order >= this.#builtCursor) return undefined;
    return { score: this.#hash(key.slice(0, end), start), order };
  }
}

export function scanKeys(table: Table, from: number, maxBytes: number): KeyPage {
  const { slots, cursor } = table.scan(from, maxBytes);
  return { keys: slots.map((slot) => table.keyAt(slot)), cursor };
}
