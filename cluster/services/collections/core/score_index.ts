import { assert } from "../../../../kit/pure/assert.ts";
import type { Row } from "./commands.ts";

const MAX_BLOCK_SIZE = 256;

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

  /** Does nothing for a row that it has. */
  add(row: Row): void {
    if (this.size === 0) this.#blocks.push({ scores: [], items: [] });
    const [number, at] = this.#seek((item, score) => compareRows(item, score, row) <= 0);
    const { scores, items } = this.#blocks[number]!;
    if (items[at - 1] === row[0] && scores[at - 1] === row[1]) return;
    this.size++;
    scores.splice(at, 0, row[1]);
    items.splice(at, 0, row[0]);
    if (items.length <= MAX_BLOCK_SIZE) return;
    const half = MAX_BLOCK_SIZE / 2;
    this.#blocks.splice(number + 1, 0, { scores: scores.splice(half), items: items.splice(half) });
  }

  delete(row: Row): void {
    const [number, end] = this.#seek((item, score) => compareRows(item, score, row) <= 0);
    const block = this.#blocks[number];
    assert(block?.items[end - 1] === row[0], "only an item of a set is deleted from its index");
    this.size--;
    if (block.items.length === 1) return void this.#blocks.splice(number, 1);
    block.scores.splice(end - 1, 1);
    block.items.splice(end - 1, 1);
  }

  /** Yields the rows after a place, or in reverse those before it. The index must not change meanwhile. */
  *rows(isBefore: IsBefore, reverse: boolean): Generator<Row> {
    const step = reverse ? -1 : 1;
    let [number, at] = this.#seek(isBefore);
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
    const items = this.#blocks.pop()?.items ?? [];
    this.size -= items.length;
    return items;
  }

  /** The last block that begins before the place, or the first, and the number of its rows before it. */
  #seek(isBefore: IsBefore): [block: number, count: number] {
    const blocks = this.#blocks;
    let number = 0;
    for (let high = blocks.length - 1; number < high;) {
      const middle = (number + high + 1) >> 1, { items, scores } = blocks[middle]!;
      if (isBefore(items[0]!, scores[0]!)) number = middle;
      else high = middle - 1;
    }
    const block = blocks[number];
    let count = 0;
    for (let high = block?.items.length ?? 0; count < high;) {
      const middle = (count + high) >> 1;
      if (isBefore(block!.items[middle]!, block!.scores[middle]!)) count = middle + 1;
      else high = middle;
    }
    return [number, count];
  }
}
