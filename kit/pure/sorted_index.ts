/**
 * A sorted index in blocks, so that no change moves more than one block.
 *
 * @module
 */

/** The place of a row in a {@link SortedIndex}, until its next change. */
export type Cursor = number;

/** In place of a cursor: there is no such row. */
export const NO_ROW: Cursor = -1;

/** Holds for all rows up to some place in the order, and for none after it. */
export type IsBefore<Key> = (key: Key, score: number) => boolean;

/** A cursor is the number of a block, followed by this many bits for the place in it. */
const PLACE_BITS = 9;
const PLACE_MASK = (1 << PLACE_BITS) - 1;

/** Parallel arrays, so that a million rows are not a million objects for the garbage collector. */
interface Block<Key, Value> {
  readonly scores: number[];
  readonly keys: Key[];
  /** `undefined` if rows have no values. */
  readonly values: Value[] | undefined;
}

/**
 * Rows in the order of their scores, and then of their keys. Strings are compared by UTF-16 code
 * units. Either all rows have a value, or none has.
 */
export class SortedIndex<Key extends string | number, Value = undefined> {
  size: number = 0;
  readonly #maxBlockSize: number;
  /** None is empty. */
  readonly #blocks: Block<Key, Value>[] = [];
  /**
   * A row for each block but the first, after all rows of earlier blocks and not after any of its
   * own. A search thus visits one block. Most indexes never have a second block, and so need none.
   */
  #bounds: Block<Key, undefined> | undefined;

  /** @param maxBlockSize An even number below 512. Small blocks favour changes, and large ones ranks. */
  constructor(maxBlockSize: number) {
    this.#maxBlockSize = maxBlockSize;
  }

  get first(): Cursor {
    return this.size === 0 ? NO_ROW : 0;
  }

  get last(): Cursor {
    return this.#endOf(this.#blocks.length - 1);
  }

  /** @returns False, without a change, if a row has this score and key. */
  add(score: number, key: Key, value?: Value): boolean {
    if (this.size === 0) {
      this.#blocks.push({ scores: [], keys: [], values: value === undefined ? undefined : [] });
    }
    const number = this.#blockOf(score, key), block = this.#blocks[number]!;
    const at = countUpTo(block, score, key), { scores, keys, values } = block;
    if (at > 0 && scores[at - 1] === score && keys[at - 1] === key) return false;
    this.size++;
    insert(block, at, score, key, value!);
    if (keys.length <= this.#maxBlockSize) return true;
    const half = this.#maxBlockSize / 2;
    this.#addBlock(number + 1, {
      scores: scores.splice(half),
      keys: keys.splice(half),
      values: values?.splice(half),
    });
    return true;
  }

  /** @returns False, without a change, if no row has this score and key. */
  delete(score: number, key: Key): boolean {
    if (this.size === 0) return false;
    // A queue deletes its first row, which needs no search.
    const head = this.#blocks[0]!, isFirst = head.scores[0] === score && head.keys[0] === key;
    const number = isFirst ? 0 : this.#blockOf(score, key), block = this.#blocks[number]!;
    const at = isFirst ? 0 : countUpTo(block, score, key) - 1;
    if (at < 0 || block.scores[at] !== score || block.keys[at] !== key) return false;
    this.size--;
    if (block.keys.length > 1) remove(block, at);
    else this.#removeBlock(number);
    return true;
  }

  /** Removes the rows of the last block and returns their keys, or none once the index is empty. */
  takeBlock(): readonly Key[] {
    if (this.size === 0) return [];
    const { keys } = this.#removeBlock(this.#blocks.length - 1);
    this.size -= keys.length;
    return keys;
  }

  /** The first row after a score and key, which no row need have. */
  after(score: number, key: Key): Cursor {
    if (this.size === 0) return NO_ROW;
    const number = this.#blockOf(score, key);
    return this.#from(number, countUpTo(this.#blocks[number]!, score, key));
  }

  /** The first row after a place, or in reverse the last before it. */
  seek(isBefore: IsBefore<Key>, reverse: boolean): Cursor {
    if (this.size === 0) return NO_ROW;
    const number = this.#bounds === undefined ? 0 : countBefore(this.#bounds, isBefore);
    const at = countBefore(this.#blocks[number]!, isBefore);
    return reverse ? this.step(number << PLACE_BITS | at, true) : this.#from(number, at);
  }

  /** The next row, or in reverse the previous one. */
  step(cursor: Cursor, reverse: boolean): Cursor {
    const number = cursor >> PLACE_BITS, at = cursor & PLACE_MASK;
    if (!reverse) return this.#from(number, at + 1);
    return at > 0 ? cursor - 1 : this.#endOf(number - 1);
  }

  /** The row that has `rank` rows before it, or in reverse after it. It takes a step for each block between. */
  atRank(rank: number, reverse: boolean): Cursor {
    const blocks = this.#blocks;
    for (let i = 0; i < blocks.length; i++) {
      const number = reverse ? blocks.length - 1 - i : i, { length } = blocks[number]!.keys;
      if (rank < length) return number << PLACE_BITS | (reverse ? length - 1 - rank : rank);
      rank -= length;
    }
    return NO_ROW;
  }

  /** The number of rows before a row, or of all for {@link NO_ROW}. It takes a step for each earlier block. */
  rankOf(cursor: Cursor): number {
    if (cursor === NO_ROW) return this.size;
    let rank = cursor & PLACE_MASK;
    for (let i = (cursor >> PLACE_BITS) - 1; i >= 0; i--) rank += this.#blocks[i]!.keys.length;
    return rank;
  }

  scoreAt(cursor: Cursor): number {
    return this.#blocks[cursor >> PLACE_BITS]!.scores[cursor & PLACE_MASK]!;
  }

  keyAt(cursor: Cursor): Key {
    return this.#blocks[cursor >> PLACE_BITS]!.keys[cursor & PLACE_MASK]!;
  }

  valueAt(cursor: Cursor): Value {
    return this.#blocks[cursor >> PLACE_BITS]!.values?.[cursor & PLACE_MASK] as Value;
  }

  #blockOf(score: number, key: Key): number {
    return this.#bounds === undefined ? 0 : countUpTo(this.#bounds, score, key);
  }

  /** The row at a place of a block, or the first of the next block if that is its end. */
  #from(number: number, at: number): Cursor {
    if (at < this.#blocks[number]!.keys.length) return number << PLACE_BITS | at;
    return number + 1 < this.#blocks.length ? number + 1 << PLACE_BITS : NO_ROW;
  }

  #endOf(number: number): Cursor {
    return number < 0 ? NO_ROW : number << PLACE_BITS | this.#blocks[number]!.keys.length - 1;
  }

  #addBlock(number: number, block: Block<Key, Value>): void {
    this.#blocks.splice(number, 0, block);
    this.#bounds ??= { scores: [], keys: [], values: undefined };
    insert(this.#bounds, number - 1, block.scores[0]!, block.keys[0]!, undefined);
  }

  #removeBlock(number: number): Block<Key, Value> {
    if (this.#blocks.length <= 2) this.#bounds = undefined;
    else remove(this.#bounds!, Math.max(0, number - 1));
    return this.#blocks.splice(number, 1)[0]!;
  }
}

/** Most changes are at the ends, where they need not allocate the result of `splice`. */
function insert<Key, Value>(
  { scores, keys, values }: Block<Key, Value>,
  at: number,
  score: number,
  key: Key,
  value: Value,
): void {
  if (at === keys.length) {
    scores.push(score);
    keys.push(key);
    values?.push(value);
  } else {
    scores.splice(at, 0, score);
    keys.splice(at, 0, key);
    values?.splice(at, 0, value);
  }
}

function remove({ scores, keys, values }: Block<unknown, unknown>, at: number): void {
  if (at === 0) {
    scores.shift();
    keys.shift();
    values?.shift();
  } else {
    scores.splice(at, 1);
    keys.splice(at, 1);
    values?.splice(at, 1);
  }
}

/** The number of rows that are not after this one. Every change runs it, so it reads a key only for a tie. */
function countUpTo<Key>({ scores, keys }: Block<Key, unknown>, score: number, key: Key): number {
  let count = 0;
  for (let high = scores.length; count < high;) {
    const middle = (count + high) >> 1, other = scores[middle]!;
    if (other === score ? keys[middle]! <= key : other < score) count = middle + 1;
    else high = middle;
  }
  return count;
}

function countBefore<Key>({ scores, keys }: Block<Key, unknown>, isBefore: IsBefore<Key>): number {
  let count = 0;
  for (let high = scores.length; count < high;) {
    const middle = (count + high) >> 1;
    if (isBefore(keys[middle]!, scores[middle]!)) count = middle + 1;
    else high = middle;
  }
  return count;
}
