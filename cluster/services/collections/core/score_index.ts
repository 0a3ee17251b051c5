import { assert } from "../../../../kit/pure/assert.ts";
import {
  type IsBefore as IsKeyBefore,
  NO_ROW,
  SortedIndex,
} from "../../../../kit/pure/sorted_index.ts";
import type { Row } from "./commands.ts";

const MAX_BLOCK_SIZE = 128;

/** Holds for all rows up to some place in the order, and for none after it. */
export type IsBefore = IsKeyBefore<string>;

/** Negative if the first row comes before the second. Items are compared by UTF-16 code units. */
export function compareRows(item: string, score: number, other: Row): number {
  return score - other[1] || (item < other[0] ? -1 : item === other[0] ? 0 : 1);
}

/** The items of a set, by score and then by item. */
export class ScoreIndex {
  readonly #index = new SortedIndex<string>(MAX_BLOCK_SIZE);

  get size(): number {
    return this.#index.size;
  }

  /** Does nothing for a row that it has. */
  add(row: Row): void {
    this.#index.add(row[1], row[0]);
  }

  delete(row: Row): void {
    const isDeleted = this.#index.delete(row[1], row[0]);
    assert(isDeleted, "only an item of a set is deleted from its index");
  }

  /** Yields the rows after a place, or in reverse those before it. The index must not change meanwhile. */
  *rows(isBefore: IsBefore, reverse: boolean): Generator<Row> {
    const index = this.#index;
    for (let at = index.seek(isBefore, reverse); at !== NO_ROW; at = index.step(at, reverse)) {
      yield [index.keyAt(at), index.scoreAt(at)];
    }
  }

  /** The number of rows before a place. It takes a step for each earlier block. */
  rankOf(isBefore: IsBefore): number {
    return this.#index.rankOf(this.#index.seek(isBefore, false));
  }

  /** Removes some items and returns them, or none once it is empty. */
  takeBlock(): readonly string[] {
    return this.#index.takeBlock();
  }
}
