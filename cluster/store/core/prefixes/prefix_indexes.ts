import type { KeyHash } from "../../table/hash.ts";
import type { Table } from "../../table/table.ts";
import type { Prefix } from "./prefix.ts";
import { type KeyPage, matchesOf, NO_KEYS, PrefixIndex } from "./prefix_index.ts";
import type { Usage } from "../memory/usage.ts";

/** Each makes the table's inserts and deletions slower. */
const MAX_INDEXES_PER_TABLE = 4;
/** A smaller table is scanned as fast. */
const MIN_INDEXED_KEYS = 32;

/** The indexes by which a replica serves `list` and `clear` with a prefix that ends in a separator. */
export class PrefixIndexes {
  readonly #usage: Usage;
  readonly #hash: KeyHash;
  readonly #partition: number;
  /** The last used is last. */
  readonly #byTable = new Map<Table, PrefixIndex[]>();
  #lastUsed: PrefixIndex | undefined;

  constructor(usage: Usage, hash: KeyHash, partition: number) {
    this.#usage = usage;
    this.#hash = hash;
    this.#partition = partition;
  }

  /** The keys with a prefix, in one page of a table. It creates the index for such prefixes on first need. */
  page(table: Table, prefix: Prefix, from: number, maxBytes: number): KeyPage {
    if (table.size < MIN_INDEXED_KEYS && !hasMatch(table, prefix)) return NO_KEYS;
    const index = this.#indexFor(table, prefix);
    if (index === undefined) return matchesOf(table, prefix, table.scan(from, maxBytes));
    const { bytes } = index;
    const page = index.page(prefix, from, maxBytes);
    this.#usage.prefixIndexBytes += index.bytes - bytes;
    return page;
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
    if (table.size === 0) this.#dropAllOf(table);
  }

  clear(): void {
    for (const table of this.#byTable.keys()) this.#dropAllOf(table);
  }

  #dropAllOf(table: Table): void {
    for (const index of this.#byTable.get(table) ?? []) this.#drop(index);
    this.#byTable.delete(table);
    this.#lastUsed = undefined;
  }

  #drop(index: PrefixIndex): void {
    this.#usage.prefixIndexBytes -= index.bytes;
    index.close();
  }

  #indexFor(table: Table, prefix: Prefix): PrefixIndex | undefined {
    const { separator, depth } = prefix;
    if (table.size < MIN_INDEXED_KEYS || !this.#usage.allowsPrefixIndexes) return undefined;
    if (depth === 0) return undefined;
    const last = this.#lastUsed;
    if (last?.table === table && last.depth === depth && last.separator === separator) return last;
    const indexes = this.#byTable.get(table) ?? [];
    const at = indexes.findIndex((index) => index.separator === separator && index.depth === depth);
    const index = at < 0
      ? new PrefixIndex(
        table,
        this.#hash,
        prefix,
        (places) => this.#usage.prefixTable.open(prefix, this.#hash, this.#partition, places),
      )
      : indexes.splice(at, 1)[0]!;
    if (indexes.push(index) > MAX_INDEXES_PER_TABLE) this.#drop(indexes.shift()!);
    this.#byTable.set(table, indexes);
    this.#lastUsed = index;
    return index;
  }
}

function hasMatch(table: Table, { text }: Prefix): boolean {
  for (let slot = 0; slot < table.size; slot++) if (table.keyStartsWith(slot, text)) return true;
  return false;
}
