/**
 * A member's table of the partitions that may hold a prefix, so that a survey searches few of their
 * indexes. It may name too many partitions, never too few: it rules out only a partition whose finished
 * index it mirrors. Like the indexes, it knows only committed keys.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import type { KeyHash } from "../../table/hash.ts";
import type { SortedNumbers } from "../../table/sorted_numbers.ts";
import { END_CURSOR } from "../../table/table.ts";
import type { Prefix } from "./prefix.ts";

const PREFIX_HASHES = 2 ** 21;
/** A lookup names about one in this many of the partitions that lack the prefix. */
const BITS_PER_KEY = 16;
/** One lookup copies at most this many bits from the indexes, which costs about as much as a `list` without the table. */
const MAX_COPIED_BITS = 128;

/** A key's place in an index has 21 bits of its prefix's hash above the 32 of its own. */
export function firstPlaceOf(prefixHash: number): number {
  return (prefixHash >>> 11) * END_CURSOR;
}

/** The part of the table that mirrors one index. */
export type PrefixColumn = Pick<Column, "added" | "deleted" | "close">;

class Column {
  readonly places: SortedNumbers;
  /** Call once when the index is dropped. */
  readonly close: () => void;
  /** Each row has the column's bit at this offset. */
  offset: number = 0;
  /** Below this row, a bit is set exactly if the index has a place in its row. The later bits mean nothing. */
  copiedRows: number = 0;
  readonly #section: Section;

  constructor(section: Section, places: SortedNumbers, close: () => void) {
    this.#section = section;
    this.places = places;
    this.close = close;
  }

  /** Call after a place was added to the index. */
  added(place: number): void {
    this.#section.added(this, place);
  }

  /** Call after a place was deleted from the index. @param gap No other place is nearer than this. */
  deleted(place: number, gap: number): void {
    this.#section.deleted(this, place, gap);
  }
}

interface MemoryCounter {
  prefixIndexBytes: number;
}

/** The table has a section for each store, separator and depth for which an index is finished. */
export class PrefixTable {
  readonly #memory: MemoryCounter;
  readonly #sections = new Map<string, Section>();

  constructor(memory: MemoryCounter) {
    this.#memory = memory;
  }

  /** Mirrors a finished index of prefixes like this one. */
  open(prefix: Prefix, hash: KeyHash, partition: number, places: SortedNumbers): PrefixColumn {
    const name = sectionNameOf(prefix);
    const section = this.#sections.get(name) ?? new Section(this.#memory, hash);
    assert(section.columns[partition] === undefined, "a partition has one index in each section");
    const column = new Column(section, places, () => {
      section.reset();
      section.columns[partition] = undefined;
      if (!section.columns.some(Boolean)) this.#sections.delete(name);
    });
    this.#sections.set(name, section);
    section.reset();
    section.columns[partition] = column;
    return column;
  }

  /** Returns a test of whether a partition may hold the prefix. It is valid until the next write. */
  lookup(prefix: Prefix): (partition: number) => boolean {
    return this.#sections.get(sectionNameOf(prefix))?.lookup(prefix) ?? (() => true);
  }
}

function sectionNameOf({ namespace, separator, depth }: Prefix): string {
  return namespace + separator + depth;
}

/** A matrix of bits, with a column for each index and a row for each range of prefix hashes. */
class Section {
  /** A column is at its partition's number. */
  readonly columns: (Column | undefined)[] = [];
  readonly #memory: MemoryCounter;
  readonly #hash: KeyHash;
  /** Only a lookup allocates and fills them, so no write pays for a resize. */
  #bits: Uint8Array | undefined;
  #width = 0;
  #hashesPerRow = 1;
  /** The bits were allocated for this many keys. */
  #plannedKeys = 0;
  #keys = 0;
  /** These columns have rows left to copy. */
  #uncopied: Column[] = [];
  /** Each partition has its column's offset here once that is copied, and -1 until then. A lookup reads no column. */
  #copiedOffsets: number[] = [];

  constructor(memory: MemoryCounter, hash: KeyHash) {
    this.#memory = memory;
    this.#hash = hash;
  }

  lookup(prefix: Prefix): (partition: number) => boolean {
    if (this.#bits === undefined) this.#allocate();
    this.#copy();
    const row = this.#rowOf(firstPlaceOf(prefix.hashBy(this.#hash)));
    const bits = this.#bits!, offsets = this.#copiedOffsets, firstBit = row * this.#width;
    // This leaves only small integers to the test, which runs for every partition.
    const firstByte = firstBit / 8 | 0, shift = firstBit & 7;
    return (partition) => {
      const offset = offsets[partition] ?? -1, bit = shift + offset;
      return offset < 0 || (bits[firstByte + (bit >> 3)]! & 1 << (bit & 7)) !== 0;
    };
  }

  added(column: Column, place: number): void {
    if (this.#bits === undefined) return;
    this.#write(column, this.#rowOf(place), true);
    this.#keys++;
    if (this.#keys > 2 * this.#plannedKeys) this.reset();
  }

  deleted(column: Column, place: number, gap: number): void {
    if (this.#bits === undefined) return;
    const row = this.#rowOf(place);
    const wasAlone = gap >= this.#hashesPerRow * END_CURSOR || this.#nextRowOf(column, row) > row;
    if (wasAlone) this.#write(column, row, false);
    this.#keys--;
    if (this.#keys < this.#plannedKeys / 2) this.reset();
  }

  /** Frees the bits. Every partition may then hold every prefix, until lookups have copied them again. */
  reset(): void {
    if (this.#bits === undefined) return;
    this.#memory.prefixIndexBytes -= this.#bits.length;
    this.#bits = undefined;
    this.#uncopied = [];
    for (const column of this.columns) if (column !== undefined) column.copiedRows = 0;
  }

  #allocate(): void {
    const columns = this.columns.filter((column) => column !== undefined);
    for (const [offset, column] of columns.entries()) column.offset = offset;
    this.#width = columns.length;
    this.#uncopied = columns;
    this.#copiedOffsets = Array.from(this.columns, () => -1);
    this.#keys = columns.reduce((sum, { places }) => sum + places.size, 0);
    this.#plannedKeys = this.#keys;
    const rows = Math.min(
      PREFIX_HASHES,
      1 + Math.floor(BITS_PER_KEY * this.#keys / columns.length),
    );
    this.#hashesPerRow = Math.ceil(PREFIX_HASHES / rows);
    this.#bits = new Uint8Array(Math.ceil(rows * columns.length / 8));
    this.#memory.prefixIndexBytes += this.#bits.length;
  }

  #copy(): void {
    for (let copied = 0; copied < MAX_COPIED_BITS && this.#uncopied.length > 0; copied++) {
      const column = this.#uncopied.at(-1)!;
      const row = this.#nextRowOf(column, column.copiedRows);
      column.copiedRows = row + 1;
      if (row < Infinity) this.#write(column, row, true);
      else {
        this.#uncopied.pop();
        this.#copiedOffsets[this.columns.indexOf(column)] = column.offset;
      }
    }
  }

  /** Returns the first row from this one on in which the index has a place, or `Infinity`. */
  #nextRowOf({ places }: Column, row: number): number {
    return this.#rowOf(places.ceiling(row * this.#hashesPerRow * END_CURSOR));
  }

  /** A single division could round the last places of a row up into the next. */
  #rowOf(place: number): number {
    return Math.floor(Math.floor(place / END_CURSOR) / this.#hashesPerRow);
  }

  #write({ offset }: Column, row: number, isSet: boolean): void {
    const bit = row * this.#width + offset;
    const at = Math.floor(bit / 8), mask = 1 << (bit & 7);
    if (isSet) this.#bits![at]! |= mask;
    else this.#bits![at]! &= ~mask;
  }
}
