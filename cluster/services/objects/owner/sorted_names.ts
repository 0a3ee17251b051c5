import { assert } from "../../../../kit/pure/assert.ts";
import { NO_ROW, SortedIndex } from "../../../../kit/pure/sorted_index.ts";
import type { EntriesOptions } from "../types.ts";

const MAX_BLOCK_SIZE = 128;

/** The names of an object's entries, ordered by their UTF-16 code units. */
export class SortedNames {
  readonly #index: SortedIndex<string>;

  constructor(names: Iterable<string>) {
    this.#index = SortedIndex.of([...names].sort(), MAX_BLOCK_SIZE);
  }

  add(name: string): void {
    const isNew = this.#index.add(0, name);
    assert(isNew, "a name is added once");
  }

  delete(name: string): void {
    const isDeleted = this.#index.delete(0, name);
    assert(isDeleted, "only a name that was added is deleted");
  }

  /** Returns the selected names. It costs one binary search, and one step for each name. */
  range(
    { prefix = "", start = "", startAfter, end, reverse = false, limit = Infinity }: EntriesOptions,
  ): string[] {
    const isBeforeStart = (name: string) =>
      name < start || name < prefix || (startAfter !== undefined && name <= startAfter);
    const isBeforeEnd = (name: string) =>
      (end === undefined || name < end) && (name < prefix || name.startsWith(prefix));
    const index = this.#index, names: string[] = [];
    let at = index.seek(reverse ? isBeforeEnd : isBeforeStart, reverse);
    for (; at !== NO_ROW; at = index.step(at, reverse)) {
      const name = index.keyAt(at);
      if (names.length >= limit || isBeforeStart(name) || !isBeforeEnd(name)) break;
      names.push(name);
    }
    return names;
  }
}
