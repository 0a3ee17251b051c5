import { assert } from "../../../kit/pure/assert.ts";

const BLOCK_SIZE = 128;
/** With the block's objects. */
const BLOCK_BYTES = 8 * BLOCK_SIZE + 256;

/** A sorted multiset of numbers, outside the JavaScript heap. No change moves more than a block. */
export class SortedNumbers {
  readonly #blocks: Float64Array[] = [];
  /** Of each block. None is empty. */
  readonly #sizes: number[] = [];
  readonly #lasts: number[] = [];

  get bytes(): number {
    return this.#blocks.length * BLOCK_BYTES;
  }

  get size(): number {
    return this.#sizes.reduce((sum, size) => sum + size, 0);
  }

  add(value: number): void {
    if (this.#blocks.length === 0) this.#insertBlock(0, new Float64Array(BLOCK_SIZE), 0);
    const number = lowerBound(this.#lasts, this.#lasts.length - 1, value);
    const block = this.#blocks[number]!, size = this.#sizes[number]!;
    const at = lowerBound(block, size, value);
    block.copyWithin(at + 1, at, size)[at] = value;
    if (size + 1 < BLOCK_SIZE) return this.#setSize(number, size + 1);
    const upper = new Float64Array(BLOCK_SIZE);
    upper.set(block.subarray(BLOCK_SIZE / 2));
    this.#setSize(number, BLOCK_SIZE / 2);
    this.#insertBlock(number + 1, upper, BLOCK_SIZE / 2);
  }

  /** Deletes one occurrence, and returns a lower bound of its distance from the remaining numbers. */
  delete(value: number): number {
    const number = lowerBound(this.#lasts, this.#lasts.length, value);
    const block = this.#blocks[number], size = this.#sizes[number] ?? 0;
    const at = block === undefined ? 0 : lowerBound(block, size, value);
    assert(block?.[at] === value, "only a number of the set is deleted");
    const isInner = at > 0 && at < size - 1;
    const gap = isInner ? Math.min(value - block[at - 1]!, block[at + 1]! - value) : 0;
    block.copyWithin(at, at + 1, size);
    if (size > 1) this.#setSize(number, size - 1);
    else for (const column of [this.#blocks, this.#sizes, this.#lasts]) column.splice(number, 1);
    return gap;
  }

  /** The first number from a value on, or `Infinity`. */
  ceiling(value: number): number {
    const number = lowerBound(this.#lasts, this.#lasts.length, value);
    if (number === this.#lasts.length) return Infinity;
    const block = this.#blocks[number]!;
    const low = number === 0 ? block[0]! : this.#lasts[number - 1]!;
    if (value <= low) return low;
    // Among hashes, a search from the interpolated position reads fewer cache lines than a bisection.
    let at = (this.#sizes[number]! - 1) * ((value - low) / (this.#lasts[number]! - low)) | 0;
    while (at > 0 && block[at - 1]! >= value) at--;
    while (block[at]! < value) at++;
    return block[at]!;
  }

  #setSize(number: number, size: number): void {
    this.#sizes[number] = size;
    this.#lasts[number] = this.#blocks[number]![size - 1]!;
  }

  #insertBlock(number: number, block: Float64Array, size: number): void {
    this.#blocks.splice(number, 0, block);
    this.#sizes.splice(number, 0, size);
    this.#lasts.splice(number, 0, block[size - 1] ?? 0);
  }
}

/** The position of the first of `size` values that is not less, or `size`. */
function lowerBound(values: ArrayLike<number>, size: number, value: number): number {
  let low = 0, high = size;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (values[middle]! < value) low = middle + 1;
    else high = middle;
  }
  return low;
}
