import { blankOf } from "../../../../kit/pure/blank.ts";
import { assert } from "../../../../kit/pure/assert.ts";
import { Heap } from "../../../../kit/pure/heap.ts";
import type { Grants } from "./rate.ts";
import { isMoreUrgent, type Task } from "./task.ts";

const bySequence = (a: Task, b: Task): boolean => a.sequence < b.sequence;

/**
 * The line of one key: its tasks that have neither succeeded nor failed permanently. It decides
 * which of them may start next. The index keeps each line among the ready keys, among the throttled
 * keys, or in neither, so one `heapIndex` is enough.
 */
export class KeyLine {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  readonly key: string;
  size: number = 0;
  /** The task that a claim gets from this key. It is set while the key is among the ready keys. */
  offered: Task | undefined;
  /** Whether the key is listed in the index's `suspects` instead of its `ready`. */
  offersSuspect: boolean = false;
  /** The ready keys are ordered by the priority of their offer, and then by the lowest `rank`. */
  priority: number = 0;
  rank: number = 0;
  /**
   * The wall time at which the rate limit allows a claim again. It is set while the key is
   * throttled.
   */
  throttledUntilMs: number | undefined;
  heapIndex: number = -1;
  /** The key's recent claims, for its rate limit. They are read from storage when first needed. */
  grants: Grants | undefined;
  /**
   * The ends of a linked list of the tasks that have never been claimed, in the order of their
   * adds.
   */
  #first: Task | undefined;
  #last: Task | undefined;
  #isOrdered: boolean;
  /**
   * The waiting tasks other than suspects. For an ordered key it has only those that were claimed
   * before, since the linked list orders the rest.
   */
  #waiting: Heap<Task> | undefined;
  #suspects: Heap<Task> | undefined;
  #activeCount = 0;
  #activeSuspectCount = 0;
  /** The number of tasks that were claimed before, and are now delayed until their next attempt. */
  #backoffCount = 0;

  constructor(key: string, isOrdered: boolean) {
    this.key = key;
    this.#isOrdered = isOrdered;
  }

  /**
   * Returns the task that may start next, leaving the rate limit aside.
   *
   * In an ordered key, first attempts start in the order of their adds, and a task that waits for a
   * retry blocks the others only at a concurrency of 1. While one suspect of the key runs, its
   * other suspects are passed over, so that they do not block its ordinary tasks.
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

  /** Applies the policy's `ordered`. A change sorts all waiting tasks again. */
  setOrdered(isOrdered: boolean): void {
    if (isOrdered === this.#isOrdered) return;
    const tasks = [...this.#waiting?.items ?? [], ...this.#suspects?.items ?? []];
    this.#isOrdered = isOrdered;
    this.#waiting = this.#suspects = undefined;
    for (const task of tasks) if (task.isStarted) this.enter(task);
    for (let task = this.#first; task !== undefined; task = task.next) this.enter(task);
  }

  /** Appends a task that has never been claimed to the linked list. */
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

  /** Records a task under its present status. Call {@link leave} before that status changes. */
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
