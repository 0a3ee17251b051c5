import { assert } from "../../../../kit/pure/assert.ts";

const MAX_BLOCK_SIZE = 256;

/** A place in an {@link OrderedSet}. No two members share one. */
export interface Place {
  readonly score: number;
  /** Decides between equal scores. */
  readonly order: number;
}

export interface Member extends Place {
  readonly id: string;
}

/** Parallel arrays, so that a million members are not a million objects for the garbage collector. */
interface Block {
  readonly scores: number[];
  readonly orders: number[];
  readonly ids: string[];
}

/** Ids in the order of their places. No block is empty, and no change moves more than a block. */
export class OrderedSet {
  size: number = 0;
  readonly #blocks: Block[] = [];

  get first(): Member | undefined {
    return this.size === 0 ? undefined : memberAt(this.#blocks[0]!, 0);
  }

  get last(): Member | undefined {
    const block = this.#blocks.at(-1);
    return block && memberAt(block, block.ids.length - 1);
  }

  /** @returns False, without a change, if the place is taken. */
  add(place: Place, id: string): boolean {
    if (this.size === 0) this.#blocks.push({ scores: [], orders: [], ids: [] });
    const number = this.#blockOf(place);
    const block = this.#blocks[number]!;
    const at = countBefore(block, place);
    if (isAt(block, at, place)) return false;
    this.size++;
    insertAt(block.scores, at, place.score);
    insertAt(block.orders, at, place.order);
    insertAt(block.ids, at, id);
    if (block.ids.length <= MAX_BLOCK_SIZE) return true;
    const half = MAX_BLOCK_SIZE / 2;
    this.#blocks.splice(number + 1, 0, {
      scores: block.scores.splice(half),
      orders: block.orders.splice(half),
      ids: block.ids.splice(half),
    });
    return true;
  }

  delete(place: Place): void {
    const number = this.#blockOf(place);
    const block = this.#blocks[number];
    const at = block === undefined ? 0 : countBefore(block, place);
    assert(
      block !== undefined && isAt(block, at, place),
      "only a member of an ordered set is deleted",
    );
    this.size--;
    if (block.ids.length === 1) return void this.#blocks.splice(number, 1);
    removeAt(block.scores, at);
    removeAt(block.orders, at);
    removeAt(block.ids, at);
  }

  /** The number of members with a lower score. */
  countBelow(score: number): number {
    if (this.size === 0) return 0;
    const place = { score, order: -Infinity };
    const number = this.#blockOf(place);
    let count = countBefore(this.#blocks[number]!, place);
    for (let i = 0; i < number; i++) count += this.#blocks[i]!.ids.length;
    return count;
  }

  /** The first member behind a place, which need not be taken. */
  after(place: Place | undefined): Member | undefined {
    if (place === undefined || this.size === 0) return this.first;
    const number = this.#blockOf(place);
    const block = this.#blocks[number]!;
    let at = countBefore(block, place);
    if (isAt(block, at, place)) at++;
    if (at < block.ids.length) return memberAt(block, at);
    const next = this.#blocks[number + 1];
    return next && memberAt(next, 0);
  }

  /** Yields the members behind a place. The set may change meanwhile. */
  *from(place?: Place): Generator<Member> {
    for (let member = this.after(place); member; member = this.after(member)) yield member;
  }

  /** The members from `start` to `end` inclusive, in either direction. Negative numbers count from its far end. */
  range(start: number, end: number, isAscending: boolean): Member[] {
    let [skipped, count] = spanOf(start, end, this.size);
    const members: Member[] = [];
    for (let i = 0; members.length < count; i++) {
      const block = this.#blocks.at(isAscending ? i : -1 - i)!;
      const { length } = block.ids;
      for (let at = skipped; at < length && members.length < count; at++) {
        members.push(memberAt(block, isAscending ? at : length - 1 - at));
      }
      skipped = Math.max(0, skipped - length);
    }
    return members;
  }

  /** The last block that does not begin behind the place, or the first. */
  #blockOf(place: Place): number {
    let low = 0, high = this.#blocks.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (compareAt(this.#blocks[middle]!, 0, place) <= 0) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

/** Resolves an inclusive range, whose negative ends count from the far end. */
export function spanOf(start: number, end: number, size: number): [from: number, count: number] {
  const from = start < 0 ? Math.max(0, size + start) : start;
  const to = end < 0 ? size + end : Math.min(end, size - 1);
  return [from, Math.max(0, to - from + 1)];
}

/** Most changes are at the ends, where they need not allocate the result of `splice`. */
function insertAt<T>(values: T[], at: number, value: T): void {
  if (at === values.length) values.push(value);
  else values.splice(at, 0, value);
}

function removeAt(values: unknown[], at: number): void {
  if (at === 0) values.shift();
  else values.splice(at, 1);
}

function memberAt({ scores, orders, ids }: Block, at: number): Member {
  return { score: scores[at]!, order: orders[at]!, id: ids[at]! };
}

function compareAt({ scores, orders }: Block, at: number, { score, order }: Place): number {
  return scores[at]! - score || orders[at]! - order;
}

function isAt(block: Block, at: number, place: Place): boolean {
  return at < block.ids.length && compareAt(block, at, place) === 0;
}

function countBefore(block: Block, place: Place): number {
  let low = 0, high = block.ids.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compareAt(block, middle, place) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}
