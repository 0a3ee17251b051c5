const MIN_CAPACITY = 8;
/** A nearly empty queue shrinks to this. */
const MAX_IDLE_CAPACITY = 1_024;

/** First in, first out, in a ring buffer: in a steady state it allocates nothing. */
export class Queue<T> {
  size: number = 0;
  #items: (T | undefined)[] = emptySlots(MIN_CAPACITY);
  #mask = MIN_CAPACITY - 1;
  #head = 0;

  /** Counted from the oldest. */
  at(index: number): T | undefined {
    return index >= 0 && index < this.size
      ? this.#items[this.#head + index & this.#mask]
      : undefined;
  }

  set(index: number, item: T): void {
    this.#items[this.#head + index & this.#mask] = item;
  }

  slice(start: number, end: number): T[] {
    const items = new Array<T>(end - start | 0); // Bun optimizes no length that is held as a float
    for (let i = start; i < end; i++) items[i - start] = this.at(i)!;
    return items;
  }

  push(item: T): void {
    if (this.size > this.#mask) this.#resize(2 * this.size);
    this.set(this.size++, item);
  }

  /** Takes time in proportion to the number of newer items. */
  insert(index: number, item: T): void {
    this.push(item);
    for (let at = this.size - 1; at > index; at--) this.set(at, this.at(at - 1)!);
    this.set(index, item);
  }

  /** Removes the newest item; there must be one. */
  pop(): T {
    const item = this.at(this.size - 1)!;
    this.set(--this.size, undefined as T);
    return item;
  }

  /** Removes the oldest item; there must be one. */
  shift(): T {
    const item = this.#items[this.#head]!;
    this.#items[this.#head] = undefined;
    this.#head = --this.size === 0 ? 0 : this.#head + 1 & this.#mask;
    if (this.#mask >= MAX_IDLE_CAPACITY && this.size < this.#mask >> 4) {
      this.#resize(this.#mask + 1 >> 1);
    }
    return item;
  }

  #resize(capacity: number): void {
    const items = emptySlots<T>(capacity);
    for (let i = 0; i < this.size; i++) items[i] = this.at(i);
    this.#items = items;
    this.#mask = capacity - 1;
    this.#head = 0;
  }
}

function emptySlots<T>(length: number): (T | undefined)[] {
  return new Array(length).fill(undefined);
}
