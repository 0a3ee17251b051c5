import { assert } from "../../../../kit/pure/assert.ts";
import { Heap } from "../../../../kit/pure/heap.ts";
import type { Grants } from "./rate.ts";
import { isMoreUrgent, type Task } from "./task.ts";

const bySequence = (a: Task, b: Task): boolean => a.sequence < b.sequence;

/** The unfinished tasks of one key. It decides which of them starts next. */
export class KeyLine {
  readonly key: string;
  size: number = 0;
  /** The task that this key offers to workers, while it is among the ready keys. */
  offered: Task | undefined;
  /** Whether the offer is among the suspects. */
  offersSuspect: boolean = false;
  /** Its rank among the ready keys. */
  priority: number = 0;
  rank: number = 0;
  /** When its rate limit ends, while it is among the throttled keys. */
  throttledUntilMs: number | undefined;
  heapIndex: number = -1;
  /** Read from the stored entry on first need. */
  grants: Grants | undefined;
  #first: Task | undefined;
  #last: Task | undefined;
  #isOrdered: boolean;
  /** The waiting tasks other than suspects. An ordered key has only those here that have started before. */
  #waiting: Heap<Task> | undefined;
  #suspects: Heap<Task> | undefined;
  #activeCount = 0;
  #activeSuspectCount = 0;
  #backoffCount = 0;

  constructor(key: string, isOrdered: boolean) {
    this.key = key;
    this.#isOrdered = isOrdered;
  }

  /**
   * If ordered, first attempts start in order, and a task in backoff blocks the others only at a
   * concurrency of 1. While one suspect runs, the key's other suspects let the rest pass.
   */
  candidate(concurrency: number): Task | undefined {
    if (this.#activeCount >= concurrency) return undefined;
    const suspect = this.#activeSuspectCount === 0 ? this.#suspects?.first : undefined;
    const waiting = firstOf(suspect, this.#waiting?.first, this.#order);
    if (!this.#isOrdered) return waiting;
    if (concurrency === 1 && this.#backoffCount > 0) return undefined;
    const first = firstOf(waiting, this.#first, bySequence);
    return first?.status === "waiting" ? first : undefined;
  }

  /** A change sorts all waiting tasks again. */
  setOrdered(isOrdered: boolean): void {
    if (isOrdered === this.#isOrdered) return;
    const tasks = [...this.#waiting?.items ?? [], ...this.#suspects?.items ?? []];
    this.#isOrdered = isOrdered;
    this.#waiting = this.#suspects = undefined;
    for (const task of tasks) if (task.isStarted) this.enter(task);
    for (let task = this.#first; task !== undefined; task = task.next) this.enter(task);
  }

  /** Appends a task that has not started. */
  link(task: Task): void {
    const last = task.previous = this.#last;
    if (last === undefined) this.#first = task;
    else {
      assert(last.sequence < task.sequence, "the tasks of a key are linked in order");
      last.next = task;
    }
    this.#last = task;
  }

  unlink(task: Task): void {
    const { previous, next } = task;
    task.previous = task.next = undefined;
    if (previous === undefined) this.#first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
  }

  /** Records a task under its status. */
  enter(task: Task): void {
    if (task.status === "waiting") this.#heapOf(task)?.add(task);
    else this.#count(task, 1);
  }

  leave(task: Task): void {
    if (task.status === "waiting") this.#heapOf(task)?.delete(task);
    else this.#count(task, -1);
  }

  get #order(): typeof bySequence {
    return this.#isOrdered ? bySequence : isMoreUrgent;
  }

  #heapOf(task: Task): Heap<Task> | undefined {
    if (this.#isOrdered && !task.isStarted) return undefined;
    return task.isSuspect
      ? this.#suspects ??= new Heap(this.#order)
      : this.#waiting ??= new Heap(this.#order);
  }

  #count(task: Task, change: number): void {
    if (task.status === "active") {
      this.#activeCount += change;
      if (task.isSuspect) this.#activeSuspectCount += change;
    } else if (task.isStarted) this.#backoffCount += change;
  }
}

function firstOf(
  a: Task | undefined,
  b: Task | undefined,
  precedes: typeof bySequence,
): Task | undefined {
  return a === undefined || (b !== undefined && precedes(b, a)) ? b : a;
}
