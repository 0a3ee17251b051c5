import { assert } from "@std/assert";
import { Heap } from "../../../kit/pure/heap.ts";
import type { Grants } from "./rate.ts";
import type { Task } from "./task.ts";

const bySequence = (a: Task, b: Task): boolean => a.sequence < b.sequence;

/** The unfinished tasks of one key. It decides which of them starts next. */
export class KeyLine {
  readonly key: string;
  size: number = 0;
  /** The task that this key offers to workers, while it is among the ready keys. */
  offered: Task | undefined;
  /** Its rank among the ready keys. */
  priority: number = 0;
  turn: number = 0;
  /** When its rate limit ends, while it is among the throttled keys. */
  throttledUntilMs: number | undefined;
  heapIndex: number = -1;
  /** Read from the stored entry on first need. */
  grants: Grants | undefined;
  #first: Task | undefined;
  #last: Task | undefined;
  /** Started tasks that wait again. */
  #returned: Heap<Task> | undefined;
  #activeCount = 0;
  #backoffCount = 0;

  constructor(key: string) {
    this.key = key;
  }

  /** First attempts start in order. A task in backoff blocks the others only at a concurrency of 1. */
  candidate(concurrency: number): Task | undefined {
    if (this.#activeCount >= concurrency) return undefined;
    if (concurrency === 1 && this.#backoffCount > 0) return undefined;
    const first = this.#first, returned = this.#returned?.first;
    if (returned !== undefined && !(first && bySequence(first, returned))) return returned;
    return first?.status === "waiting" ? first : undefined;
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

  /** Counts a started task under its status. */
  enter(task: Task): void {
    if (task.status === "active") this.#activeCount++;
    else if (task.status === "delayed") this.#backoffCount++;
    else (this.#returned ??= new Heap(bySequence)).add(task);
  }

  leave(task: Task): void {
    if (task.status === "active") this.#activeCount--;
    else if (task.status === "delayed") this.#backoffCount--;
    else this.#returned!.delete(task);
  }
}
