/** The 32-bit fields of a slot. */
export const HASH = 0, NEXT = 1, KEY_BYTES = 2, VALUE_BYTES = 3;
/** Its 64-bit fields, which follow those in the same buffer. */
export const ADDRESS = 2, POSITION = 3, LAST_USE = 4;

const INTS = 10, FLOATS = 5;
const PAGE_BITS = 16;
const PAGE_SLOTS = 1 << PAGE_BITS;
const IN_PAGE = PAGE_SLOTS - 1;

/** The fixed-size part of a table's entries. It is kept in pages, so a resize copies at most one. */
export class Slots {
  capacity: number;
  readonly #ints: Int32Array[] = [];
  readonly #floats: Float64Array[] = [];
  /** Most tables have only this page, and reach it without a lookup. */
  #firstInts: Int32Array;
  #firstFloats: Float64Array;

  constructor(capacity: number) {
    this.#firstInts = this.#setPage(0, new Int32Array((this.capacity = capacity) * INTS));
    this.#firstFloats = this.#floats[0]!;
  }

  int(slot: number, field: number): number {
    if (slot < PAGE_SLOTS) return this.#firstInts[slot * INTS + field]!;
    return this.#ints[slot >> PAGE_BITS]![(slot & IN_PAGE) * INTS + field]!;
  }

  setInt(slot: number, field: number, value: number): void {
    if (slot < PAGE_SLOTS) this.#firstInts[slot * INTS + field] = value;
    else this.#ints[slot >> PAGE_BITS]![(slot & IN_PAGE) * INTS + field] = value;
  }

  float(slot: number, field: number): number {
    if (slot < PAGE_SLOTS) return this.#firstFloats[slot * FLOATS + field]!;
    return this.#floats[slot >> PAGE_BITS]![(slot & IN_PAGE) * FLOATS + field]!;
  }

  setFloat(slot: number, field: number, value: number): void {
    if (slot < PAGE_SLOTS) this.#firstFloats[slot * FLOATS + field] = value;
    else this.#floats[slot >> PAGE_BITS]![(slot & IN_PAGE) * FLOATS + field] = value;
  }

  copy(from: number, to: number): void {
    const source = this.#ints[from >> PAGE_BITS]!, start = (from & IN_PAGE) * INTS;
    const target = this.#ints[to >> PAGE_BITS]!, at = (to & IN_PAGE) * INTS;
    for (let field = 0; field < INTS; field++) target[at + field] = source[start + field]!;
  }

  /** Keeps the slots below the new capacity. */
  resize(capacity: number): void {
    this.capacity = capacity;
    const first = this.#ints[0]!, length = Math.min(capacity, PAGE_SLOTS) * INTS;
    if (length !== first.length) {
      this.#setPage(0, new Int32Array(length)).set(first.subarray(0, length));
    }
    const pages = Math.ceil(capacity / PAGE_SLOTS);
    while (this.#ints.length < pages) this.#setPage(this.#ints.length, new Int32Array(length));
    this.#firstInts = this.#ints[0]!;
    this.#firstFloats = this.#floats[0]!;
    this.#ints.length = this.#floats.length = pages;
  }

  #setPage(number: number, ints: Int32Array): Int32Array {
    this.#floats[number] = new Float64Array(ints.buffer);
    return this.#ints[number] = ints;
  }
}
