import { assert } from "../../../../kit/pure/assert.ts";
import type { EntriesOptions } from "../types.ts";

/** A block is split in half when it reaches twice this size. */
const BLOCK_SIZE = 256;

/** A test that holds for the names before some position, and for no later name. */
type IsBefore = (name: string) => boolean;

/**
 * The names of an object's entries, ordered by their UTF-16 code units. They are kept in blocks, so
 * that a write shifts the names of one block only. No block is empty.
 *
 * Names have no score, so the column that a `SortedIndex` keeps for one would only cost time and memory.
 */
export class SortedNames {
  readonly #blocks: string[][] = [];

  constructor(names: Iterable<string>) {
    const sorted = [...names].sort();
    for (let at = 0; at < sorted.length; at += BLOCK_SIZE) {
      this.#blocks.push(sorted.slice(at, at + BLOCK_SIZE));
    }
  }

  add(name: string): void {
    const [number, at] = this.#seek((other) => other < name);
    const block = this.#blocks[number] ??= [];
    assert(block[at] !== name, "a name is added once");
    block.splice(at, 0, name);
    if (block.length < 2 * BLOCK_SIZE) return;
    this.#blocks.splice(number + 1, 0, block.splice(BLOCK_SIZE));
  }

  delete(name: string): void {
    const [number, at] = this.#seek((other) => other < name);
    const block = this.#blocks[number];
    assert(block?.[at] === name, "only a name that was added is deleted");
    if (block.length === 1) this.#blocks.splice(number, 1);
    else block.splice(at, 1);
  }

  /** Returns the selected names. It costs one binary search, and one step for each name. */
  range(
    { prefix = "", start = "", startAfter, end, reverse, limit = Infinity }: EntriesOptions,
  ): string[] {
    const isBeforeStart: IsBefore = (name) =>
      name < start || name < prefix || (startAfter !== undefined && name <= startAfter);
    const isBeforeEnd: IsBefore = (name) =>
      (end === undefined || name < end) && (name < prefix || name.startsWith(prefix));
    const names: string[] = [];
    for (const name of reverse ? this.#descend(isBeforeEnd) : this.#ascend(isBeforeStart)) {
      if (names.length >= limit || isBeforeStart(name) || !isBeforeEnd(name)) break;
      names.push(name);
    }
    return names;
  }

  *#ascend(isBefore: IsBefore): Generator<string> {
    const [first, at] = this.#seek(isBefore);
    yield* this.#blocks[first]?.slice(at) ?? [];
    for (let number = first + 1; number < this.#blocks.length; number++) {
      yield* this.#blocks[number]!;
    }
  }

  *#descend(isBefore: IsBefore): Generator<string> {
    const [last, at] = this.#seek(isBefore);
    yield* this.#blocks[last]?.slice(0, at).reverse() ?? [];
    for (let number = last - 1; number >= 0; number--) yield* this.#blocks[number]!.toReversed();
  }

  /** Finds the first name that fails the test, or else the end of the last block. */
  #seek(isBefore: IsBefore): [block: number, at: number] {
    const blocks = this.#blocks;
    if (blocks.length === 0) return [0, 0];
    const number = bisect(blocks.length - 1, (index) => isBefore(blocks[index]!.at(-1)!));
    const block = blocks[number]!;
    return [number, bisect(block.length, (index) => isBefore(block[index]!))];
  }
}

/** Returns the first index that fails the test, or else `length`. */
function bisect(length: number, isBefore: (index: number) => boolean): number {
  let low = 0, high = length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
