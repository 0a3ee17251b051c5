import { Heap, type HeapItem } from "./heap.ts";

interface Entry extends HeapItem {
  readonly name: string;
  readonly dueMs: number;
}

/** One due time for each name. Finding the names that are due does not visit the others. */
export class Timetable {
  readonly #entries = new Map<string, Entry>();
  readonly #heap = new Heap<Entry>((a, b) => a.dueMs < b.dueMs);

  get deadline(): number {
    return this.#heap.first?.dueMs ?? Infinity;
  }

  get size(): number {
    return this.#entries.size;
  }

  /** The name that is due first. */
  get first(): string | undefined {
    return this.#heap.first?.name;
  }

  get(name: string): number | undefined {
    return this.#entries.get(name)?.dueMs;
  }

  set(name: string, dueMs: number): void {
    this.delete(name);
    const entry = { name, dueMs, heapIndex: -1 };
    this.#entries.set(name, entry);
    this.#heap.add(entry);
  }

  delete(name: string): void {
    const entry = this.#entries.get(name);
    if (entry === undefined) return;
    this.#entries.delete(name);
    this.#heap.delete(entry);
  }

  /** Removes and returns the entries that are due, the earliest first. */
  takeDue(now: number): readonly Entry[] {
    const due: Entry[] = [];
    while (this.deadline <= now) {
      const entry = this.#heap.first!;
      this.delete(entry.name);
      due.push(entry);
    }
    return due;
  }
}
