import type { KeyHash } from "../table/hash.ts";
import type { Table } from "../table/table.ts";
import { type KeyPage, PrefixIndex, scanKeys } from "./prefix_index.ts";
import type { Usage } from "./usage.ts";

/** Each makes the table's inserts and deletions slower. */
const MAX_INDEXES_PER_TABLE = 4;
/** A smaller table is scanned as fast. */
const MIN_INDEXED_KEYS = 32;
/** An ASCII character other than a letter or a digit. */
const SEPARATOR = /[^a-zA-Z0-9\u0080-\uffff]$/;

/** The indexes by which a leader serves `list` and `clear` with a prefix that ends in a separator. */
export class PrefixIndexes {
  readonly #usage: Usage;
  readonly #hash: KeyHash;
  /** The last used is last. */
  readonly #byTable = new Map<Table, PrefixIndex[]>();

  constructor(usage: Usage, hash: KeyHash) {
    this.#usage = usage;
    this.#hash = hash;
  }

  /** The keys with a prefix, in one page of a table. It creates the index for such prefixes on first need. */
  page(table: Table, prefix: string, from: number, maxBytes: number): KeyPage {
    const index = this.#indexFor(table, prefix.slice(table.prefix.length));
    const bytes = index?.bytes ?? 0;
    const { keys, cursor } = index?.page(prefix, from, maxBytes) ?? scanKeys(table, from, maxBytes);
    this.#usage.prefixIndexBytes += (index?.bytes ?? 0) - bytes;
    return { keys: keys.filter((key) => key.startsWith(prefix)), cursor };
  }

  /** Call after a key was added to a table, or deleted from it. */
  update(table: Table, key: string, isAdded: boolean): void {
    if (this.#byTable.size === 0) return;
    for (const index of this.#byTable.get(table) ?? []) {
      const { bytes } = index;
      if (isAdded) index.add(key);
      else index.delete(key);
      this.#usage.prefixIndexBytes += index.bytes - bytes;
    }
    if (table.size === 0) this.#byTable.delete(table);
  }

  clear(): void {
    for (const indexes of this.#byTable.values()) {
      for (const { bytes } of indexes) this.#usage.prefixIndexBytes -= bytes;
    }
    this.#byTable.clear();
  }

  #indexFor(table: Table, prefix: string): PrefixIndex | undefined {
    if (table.size < MIN_INDEXED_KEYS || !this.#usage.allowsPrefixIndexes) return undefined;
    const separator = prefix.at(-1) ?? "";
    if (!SEPARATOR.test(separator)) return undefined;
    const depth = prefix.split(separator).length - 1;
    const indexes = this.#byTable.get(table) ?? [];
    const at = indexes.findIndex((index) => index.separator === separator && index.depth === depth);
    const index = at < 0
      ? new PrefixIndex(table, this.#hash, separator, depth)
      : indexes.splice(at, 1)[0]!;
    if (indexes.push(index) > MAX_INDEXES_PER_TABLE) {
      this.#usage.prefixIndexBytes -= indexes.shift()!.bytes;
    }
    this.#byTable.set(table, indexes);
    return index;
  }
}
