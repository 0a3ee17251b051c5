import { assert } from "../../../../kit/pure/assert.ts";
import type { Row } from "./commands.ts";

const MAX_BLOCK_SIZE = 128;

/** Parallel arrays, so that a million items are not a million more objects. */
interface Block {
  readonly scores: number[];
  readonly items: string[];
}

/** Holds for all rows up to some place in the order, and for none after it. */
export type IsBefore = (item: string, score: number) => boolean;

/** Negative if the first row comes before the second. Items are compared by UTF-16 code units. */
export function compareRows(item: string, score: number, other: Row): number {
  return score - other[1] || (item < other[0] ? -1 : item === other[0] ? 0 : 1);
}

/** The items of a set, by score and then by item. No block is empty, and no change moves more than one. */
export class ScoreIndex {
  size: number = 0;
  readonly #blocks: Block[] = [];
  /** A row for each block but the first, after all rows of earlier blocks and not after any of its own. A search thus visits one block. */
  readonly #bounds: Block = { scores: [], items: [] };

  /** Does nothing for a row that it has. */
  add(row: Row): void {
    if (this.size === 0) this.#blocks.push({ scores: [], items: [] });
    const number = countUpTo(this.#bounds, row), block = this.#blocks[number]!;
    const at = countUpTo(block, row), { scores, items } = block;
    if (at > 0 && scores[at - 1] === row[1] && items[at - 1] === row[0]) return;
    this.size++;
    insert(block, at, row);
    if (items.length <= MAX_BLOCK_SIZE) return;
    const half = MAX_BLOCK_SIZE / 2;
    insert(this.#bounds, number, [items[half]!, scores[half]!]);
    this.#blocks.splice(number + 1, 0, { scores: scores.splice(half), items: items.splice(half) });
  }

  delete(row: Row): void {
    const number = countUpTo(this.#bounds, row), block = this.#blocks[number]!;
    const at = countUpTo(block, row) - 1;
    assert(block.items[at] === row[0], "only an item of a set is deleted from its index");
    this.size--;
    if (block.items.length > 1) remove(block, at);
    else this.#removeBlock(number);
  }

  /** Yields the rows after a place, or in reverse those before it. The index must not change meanwhile. */
  *rows(isBefore: IsBefore, reverse: boolean): Generator<Row> {
    const step = reverse ? -1 : 1;
    let number = countBefore(this.#bounds, isBefore);
    let at = this.size === 0 ? 0 : countBefore(this.#blocks[number]!, isBefore);
    if (reverse) at--;
    for (let block = this.#blocks[number]; block !== undefined;) {
      for (; at >= 0 && at < block.items.length; at += step) {
        yield [block.items[at]!, block.scores[at]!];
      }
      block = this.#blocks[number += step];
      at = reverse ? (block?.items.length ?? 0) - 1 : 0;
    }
  }

  /** Removes some items and returns them, or none once it is empty. */
  takeBlock(): readonly string[] {
    if (this.size === 0) return [];
    const { items } = this.#removeBlock(this.#blocks.length - 1);
    this.size -= items.length;
    return items;
  }

  #removeBlock(number: number): Block {
    remove(this.#bounds, Math.max(0, number - 1));
    return this.#blocks.splice(number, 1)[0]!;
  }
}

function insert({ scores, items }: Block, at: number, row: Row): void {
  if (at === items.length) {
    scores.push(row[1]);
    items.push(row[0]);
  } else {
    scores.splice(at, 0, row[1]);
    items.splice(at, 0, row[0]);
  }
}

function remove({ scores, items }: Block, at: number): void {
  scores.splice(at, 1);
  items.splice(at, 1);
}

/** The number of rows that are not after this one. Every write runs it, so it reads an item only for a tie. */
function countUpTo({ scores, items }: Block, row: Row): number {
  const item = row[0], score = row[1];
  let count = 0;
  for (let high = scores.length; count < high;) {
    const middle = (count + high) >> 1, other = scores[middle]!;
    if (other === score ? items[middle]! <= item : other < score) count = middle + 1;
    else high = middle;
  }
  return count;
}

function countBefore({ scores, items }: Block, isBefore: IsBefore): number {
  let count = 0;
  for (let high = scores.length; count < high;) {
    const middle = (count + high) >> 1;
    if (isBefore(items[middle]!, scores[middle]!)) count = middle + 1;
    else high = middle;
  }
  return count;
}
