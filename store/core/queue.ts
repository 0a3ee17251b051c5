/** First in, first out, each in constant time. */
export class Queue<T> {
  #items: (T | undefined)[] = [];
  #head = 0;

  get size(): number {
    return this.#items.length - this.#head;
  }

  /** Counted from the oldest. */
  at(index: number): T | undefined {
    return index >= 0 && index < this.size ? this.#items[this.#head + index] : undefined;
  }

  slice(start: number, end: number): T[] {
    return this.#items.slice(this.#head + start, this.#head + end) as T[];
  }

  push(item: T): void {
    this.#items.push(item);
  }

  /** Costs as much as there are newer ones. */
  insert(index: number, item: T): void {
    if (index === this.size) this.#items.push(item);
    else this.#items.splice(this.#head + index, 0, item);
  }

  /** Takes the newest; there must be one. */
  pop(): T {
    return this.#items.pop()!;
  }

  /** Takes the oldest; there must be one. */
  shift(): T {
    const item = this.#items[this.#head]!;
    this.#items[this.#head++] = undefined;
    if (this.#head > 32 && this.#head > this.size) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return item;
  }
}
