import { assert } from "../../../../kit/pure/assert.ts";
import { type Cursor, NO_ROW, SortedIndex } from "../../../../kit/pure/sorted_index.ts";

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

/** Ids in the order of their places. */
export class OrderedSet {
  readonly #index = new SortedIndex<number, string>(MAX_BLOCK_SIZE);

  get size(): number {
    return this.#index.size;
  }

  get first(): Member | undefined {
    return this.#memberAt(this.#index.first);
  }

  get last(): Member | undefined {
    return this.#memberAt(this.#index.last);
  }

  /** @returns False, without a change, if the place is taken. */
  add({ score, order }: Place, id: string): boolean {
    return this.#index.add(score, order, id);
  }

  delete({ score, order }: Place): void {
    const isDeleted = this.#index.delete(score, order);
    assert(isDeleted, "only a member of an ordered set is deleted");
  }

  /** The number of members with a lower score. */
  countBelow(score: number): number {
    return this.#index.rankOf(this.#index.after(score, -Infinity));
  }

  /** The first member behind a place, which need not be taken. */
  after(place: Place | undefined): Member | undefined {
    return place ? this.#memberAt(this.#index.after(place.score, place.order)) : this.first;
  }

  /** Yields the members behind a place. The set may change meanwhile. */
  *from(place?: Place): Generator<Member> {
    for (let member = this.after(place); member; member = this.after(member)) yield member;
  }

  /** The members from `start` to `end` inclusive, in either direction. Negative numbers count from its far end. */
  range(start: number, end: number, isAscending: boolean): Member[] {
    const index = this.#index, [skipped, count] = spanOf(start, end, index.size);
    const members: Member[] = [];
    let at = index.atRank(skipped, !isAscending);
    for (; members.length < count; at = index.step(at, !isAscending)) {
      members.push(this.#memberAt(at)!);
    }
    return members;
  }

  #memberAt(at: Cursor): Member | undefined {
    if (at === NO_ROW) return undefined;
    const index = this.#index;
    return { score: index.scoreAt(at), order: index.keyAt(at), id: index.valueAt(at) };
  }
}

/** Resolves an inclusive range, whose negative ends count from the far end. */
export function spanOf(start: number, end: number, size: number): [from: number, count: number] {
  const from = start < 0 ? Math.max(0, size + start) : start;
  const to = end < 0 ? size + end : Math.min(end, size - 1);
  return [from, Math.max(0, to - from + 1)];
}
