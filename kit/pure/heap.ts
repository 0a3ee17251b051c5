/** An item of at most one {@link Heap} at a time. */
export interface HeapItem {
  /** Maintained by the heap; -1 outside of one. */
  heapIndex: number;
}

/** A binary min-heap from which any item can be deleted. */
export class Heap<T extends HeapItem> {
  readonly #items: T[] = [];
  readonly #precedes: (a: T, b: T) => boolean;

  constructor(precedes: (a: T, b: T) => boolean) {
    this.#precedes = precedes;
  }

  get size(): number {
    return this.#items.length;
  }

  get first(): T | undefined {
    return this.#items.length === 0 ? undefined : this.#items[0];
  }

  /** In no order. */
  get items(): readonly T[] {
    return this.#items;
  }

  add(item: T): void {
    this.#place(item, this.#items.push(item) - 1);
  }

  /** The item must be in this heap. */
  delete(item: T): void {
    const last = this.#items.pop()!;
    if (last !== item) this.#place(last, item.heapIndex);
    item.heapIndex = -1;
  }

  /** Moves an item from the gap at `index` up or down to where it belongs. */
  #place(item: T, index: number): void {
    const items = this.#items;
    while (index > 0 && this.#precedes(item, items[index - 1 >> 1]!)) {
      (items[index] = items[index - 1 >> 1]!).heapIndex = index;
      index = index - 1 >> 1;
    }
    for (let child = 2 * index + 1; child < items.length; child = 2 * index + 1) {
      if (child + 1 < items.length && this.#precedes(items[child + 1]!, items[child]!)) child++;
      if (!this.#precedes(items[child]!, item)) break;
      (items[index] = items[child]!).heapIndex = index;
      index = child;
    }
    (items[index] = item).heapIndex = index;
  }
}
