import { HASH, NEXT, type Slots } from "./slots.ts";

/** A table up to this size is rehashed at once. */
const QUICK_REHASH_SLOTS = 2 ** 16;
/** Enough to end one rehash before the next is due. */
const BUCKETS_PER_STEP = 16;
const NO_BUCKETS = /* @__PURE__ */ new Int32Array(0);

/**
 * The chains of a table's slots, in hash order. A large table is rehashed incrementally, from the
 * highest hash down, by a step with each insertion and deletion.
 */
export class Buckets {
  readonly #slots: Slots;
  /** The first slot of each chain plus 1, so that new memory is empty. */
  #heads = new Int32Array(2);
  #shift = 31;
  #oldHeads = NO_BUCKETS;
  #oldShift = 31;
  /** The old buckets below this number are still in use. */
  #oldCount = 0;

  constructor(slots: Slots) {
    this.#slots = slots;
  }

  /** The first slot of a hash's chain, or -1. */
  head(hash: number): number {
    if (this.#isOld(hash)) return this.#oldHeads[hash >>> this.#oldShift]! - 1;
    return this.#heads[hash >>> this.#shift]! - 1;
  }

  /** The lowest unsigned hash of the next bucket. */
  after(hash: number): number {
    const shift = this.#isOld(hash) ? this.#oldShift : this.#shift;
    return ((hash >>> shift) + 1) * (1 << shift >>> 0);
  }

  /** Adds a slot to the chain of its hash. */
  link(slot: number): void {
    const hash = this.#slots.int(slot, HASH);
    this.#slots.setInt(slot, NEXT, this.head(hash));
    this.#setHead(hash, slot);
  }

  /** Makes whatever points at `slot` in its chain point at `target`. */
  redirect(slot: number, target: number): void {
    const slots = this.#slots;
    const hash = slots.int(slot, HASH);
    let previous = this.head(hash);
    if (previous === slot) return this.#setHead(hash, target);
    while (slots.int(previous, NEXT) !== slot) previous = slots.int(previous, NEXT);
    slots.setInt(previous, NEXT, target);
  }

  /** Adapts to the capacity of the slots, of which `size` are linked. */
  resize(size: number): void {
    const shift = Math.clz32(this.#slots.capacity);
    if (shift === this.#shift) return;
    while (this.#oldCount > 0) this.step();
    const heads = this.#heads, oldShift = this.#shift;
    this.#heads = new Int32Array(2 ** (32 - shift));
    this.#shift = shift;
    if (size <= QUICK_REHASH_SLOTS) {
      for (let slot = 0; slot < size; slot++) this.link(slot);
      return;
    }
    this.#oldHeads = heads;
    this.#oldShift = oldShift;
    this.#oldCount = heads.length;
  }

  /** Continues a rehash, if one is in progress. */
  step(): void {
    if (this.#oldCount === 0) return;
    for (let count = 0; count < BUCKETS_PER_STEP; count++) {
      for (let slot = this.#oldHeads[--this.#oldCount]! - 1, next = 0; slot >= 0; slot = next) {
        next = this.#slots.int(slot, NEXT);
        this.link(slot);
      }
    }
    if (this.#oldCount === 0) this.#oldHeads = NO_BUCKETS;
  }

  #isOld(hash: number): boolean {
    return this.#oldCount > 0 && hash >>> this.#oldShift < this.#oldCount;
  }

  #setHead(hash: number, slot: number): void {
    if (this.#isOld(hash)) this.#oldHeads[hash >>> this.#oldShift] = slot + 1;
    else this.#heads[hash >>> this.#shift] = slot + 1;
  }
}
