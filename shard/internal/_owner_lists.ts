/**
 * A direct-mapped cache of frozen owner lists. A new list evicts the one in its slot. On V8 a slot
 * costs 16 bytes, plus about 72 for a list of three.
 */
export class OwnerLists<T> {
  /** Log2 of the number of slots. */
  readonly bits: number;
  readonly #mask: number;
  /**
   * Interleaved tags and lists, so a lookup touches one cache line. Holds only a sentinel tag until
   * first use.
   */
  #slots: (number | readonly T[])[] = [-1, -1];

  /**
   * @param positions The number of ring positions.
   * @param limit Maximum cached lists, at least 1. Both are rounded up to a power of two.
   */
  constructor(positions: number, limit: number) {
    this.bits = Math.ceil(Math.log2(Math.max(1, Math.min(positions, limit))));
    this.#mask = 2 ** this.bits - 1;
  }

  /**
   * Whether the cache is allocated. Reading the slot also prefetches it for the lookup that
   * follows.
   */
  reach(number: number): boolean {
    return this.#slots[(number & this.#mask) << 1] !== undefined;
  }

  /** Returns a slot's list if its tag, a non-negative 31-bit integer, matches. */
  get(number: number, tag: number): readonly T[] | undefined {
    const slot = (number & this.#mask) << 1;
    const slots = this.#slots;
    return slots[slot] === tag ? slots[slot + 1] as readonly T[] : undefined;
  }

  /** Freezes and caches a list. */
  keep(number: number, tag: number, list: T[]): readonly T[] {
    const frozen = Object.freeze(list);
    const size = 2 * this.#mask + 2;
    // Fill with numbers, since V8 is slow to compare a tag with `undefined`.
    if (this.#slots.length !== size) this.#slots = new Array(size).fill(-1);
    const slot = (number & this.#mask) << 1;
    this.#slots[slot] = tag;
    this.#slots[slot + 1] = frozen;
    return frozen;
  }
}
