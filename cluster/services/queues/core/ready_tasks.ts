import { Heap } from "../../../../kit/pure/heap.ts";
import { type Backlog, KEYED, KEYLESS } from "./commands.ts";
import type { KeyLine } from "./key_line.ts";
import { isMoreUrgent, type Task } from "./task.ts";

const linePrecedes = (a: KeyLine, b: KeyLine): boolean =>
  a.priority === b.priority ? a.rank < b.rank : a.priority > b.priority;

/**
 * The ready tasks of one index, in the order in which they are claimed: the highest priority first.
 *
 * Within a priority, keys take turns and tasks without a key go oldest first. The two kinds
 * alternate, so that neither starves the other. Turns are not stored, so a new leader begins a new
 * round.
 */
export class ReadyTasks {
  /** Whether a task with a key goes next if both kinds have the same priority. */
  areKeysNext: boolean = false;
  readonly #keyless = new Heap(isMoreUrgent);
  readonly #lines = new Heap(linePrecedes);
  /** The number of ready tasks for each priority other than 0. */
  readonly #counts = new Map<number, number>();
  #defaultCount = 0;
  #lastRank = 0;

  get first(): Task | undefined {
    const task = this.#keyless.first, line = this.#lines.first;
    if (task === undefined || line === undefined) return task ?? line?.offered;
    const isKeyFirst = line.priority === task.priority
      ? this.areKeysNext
      : line.priority > task.priority;
    return isKeyFirst ? line.offered : task;
  }

  /** The kinds of tasks that have the highest priority, as the bits `KEYLESS` and `KEYED`. */
  get kinds(): number {
    const keyless = this.#keyless.first?.priority ?? -Infinity;
    const keyed = this.#lines.first?.priority ?? -Infinity;
    return (keyless >= keyed ? KEYLESS : 0) | (keyed >= keyless ? KEYED : 0);
  }

  /** The summary for workers. Read it only while there is a ready task. */
  get backlog(): Backlog {
    const { kinds } = this;
    const { priority, timeMs } = kinds === KEYED ? this.first! : this.#keyless.first!;
    const count = priority === 0 ? this.#defaultCount : this.#counts.get(priority)!;
    return priority === 0 && kinds === KEYLESS ? [count, timeMs] : [count, timeMs, priority, kinds];
  }

  /**
   * The wall time at which the oldest task became ready. With keys or priorities this takes linear
   * time, so only metrics read it.
   */
  get sinceMs(): number {
    let sinceMs = this.#keyless.first?.timeMs ?? Infinity;
    for (const { offered } of this.#lines.items) sinceMs = Math.min(sinceMs, offered!.timeMs);
    if (this.#counts.size === 0) return sinceMs;
    for (const { timeMs } of this.#keyless.items) sinceMs = Math.min(sinceMs, timeMs);
    return sinceMs;
  }

  /** Adds a task without a key. Those with a key enter through {@link offer}. */
  add(task: Task): void {
    this.#keyless.add(task);
    this.#count(task.priority, 1);
  }

  delete(task: Task): void {
    this.#keyless.delete(task);
    this.#count(task.priority, -1);
  }

  /**
   * Sets or withdraws the one task that a key offers. If the offer changes, the key goes behind all
   * others of its priority, which is how keys take turns.
   */
  offer(line: KeyLine, task: Task | undefined): void {
    if (line.offered !== undefined) {
      if (line.offered === task && line.priority === task.priority) return;
      this.#lines.delete(line);
      this.#count(line.priority, -1);
    }
    line.offered = task;
    if (task === undefined) return;
    line.priority = task.priority;
    line.rank = ++this.#lastRank;
    this.#lines.add(line);
    this.#count(line.priority, 1);
  }

  #count(priority: number, change: number): void {
    if (priority === 0) return void (this.#defaultCount += change);
    const count = (this.#counts.get(priority) ?? 0) + change;
    if (count === 0) this.#counts.delete(priority);
    else this.#counts.set(priority, count);
  }
}
