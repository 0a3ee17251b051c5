/**
 * A leader's index over the tasks of one queue in one partition. It holds no task data, and is
 * rebuilt from the stored entries in each leadership.
 *
 * @module
 */
import { assert } from "@std/assert";
import { Heap } from "../../../kit/pure/heap.ts";
import type { Backlog, TaskCounts } from "./commands.ts";
import { type Claim, parseTaskName, placementOf } from "./records.ts";

/** A task that waits is ready unless an earlier task of its key blocks it. */
export type TaskStatus = keyof TaskCounts;

/** One task. */
export class Task {
  readonly name: string;
  readonly bytes: number;
  sequence: number;
  /** When it became or becomes ready, or when it failed for good. */
  timeMs: number;
  status: TaskStatus = "waiting";
  attempt: number = 0;
  claim: Claim | undefined;
  heapIndex: number = -1;
  /** Its neighbours among the unfinished tasks of its key. */
  previous: Task | undefined;
  next: Task | undefined;

  constructor(name: string, bytes: number, sequence: number, timeMs: number) {
    this.name = name;
    this.bytes = bytes;
    this.sequence = sequence;
    this.timeMs = timeMs;
  }

  get hasKey(): boolean {
    return this.name.includes("\0");
  }
}

function precedes(a: Task, b: Task): boolean {
  return a.timeMs < b.timeMs || (a.timeMs === b.timeMs && a.sequence < b.sequence);
}

/** See the module. */
export class TaskIndex {
  readonly queue: string;
  readonly tasks: Map<string, Task> = new Map();
  /** The active tasks of each session. */
  readonly active: Map<number, Set<Task>> = new Map();
  /** Of the tasks' names and data. */
  bytes: number = 0;
  readonly #ready = new Heap(precedes);
  readonly #delayed = new Heap(precedes);
  readonly #lastOfKey = new Map<string, Task>();
  /** The tasks that have a key. Nearly every id has just one. */
  readonly #byId = new Map<string, Task | Set<Task>>();
  #activeCount = 0;
  #failedCount = 0;

  constructor(queue: string) {
    this.queue = queue;
  }

  get counts(): TaskCounts {
    const [delayed, active, failed] = [this.#delayed.size, this.#activeCount, this.#failedCount];
    return { waiting: this.tasks.size - delayed - active - failed, delayed, active, failed };
  }

  /** The task to claim next. */
  get oldestReady(): Task | undefined {
    return this.#ready.first;
  }

  get backlog(): Backlog {
    return [this.#ready.size, this.#ready.first?.timeMs ?? 0];
  }

  /** The wall time at which {@link promote} next has work. */
  get nextDueMs(): number {
    return this.#delayed.first?.timeMs ?? Infinity;
  }

  /** The tasks with an id, whatever their keys. */
  *withId(id: string): Generator<Task> {
    const [keyless, keyed] = [this.tasks.get(id), this.#byId.get(id)];
    if (keyless !== undefined) yield keyless;
    if (keyed !== undefined) yield* keyed instanceof Set ? keyed : [keyed];
  }

  /** Tasks of one key must be added in the order of their sequence numbers. */
  add(task: Task): void {
    this.tasks.set(task.name, task);
    this.bytes += task.bytes;
    if (task.hasKey) {
      const { id } = parseTaskName(task.name);
      const others = this.#byId.get(id);
      if (others instanceof Set) others.add(task);
      else this.#byId.set(id, others === undefined ? task : new Set([others, task]));
      if (task.status !== "failed") this.#link(task);
    }
    this.#enter(task);
  }

  delete(task: Task): void {
    this.#leave(task);
    this.tasks.delete(task.name);
    this.bytes -= task.bytes;
    if (!task.hasKey) return;
    if (task.status !== "failed") this.#unlink(task);
    const { id } = parseTaskName(task.name);
    const same = this.#byId.get(id);
    if (!(same instanceof Set) || (same.delete(task) && same.size === 0)) this.#byId.delete(id);
  }

  /** A task keeps its place in the line of its key until it fails for good, and then rejoins at the end. */
  move(task: Task, status: TaskStatus, timeMs: number, claim?: Claim): void {
    this.#leave(task);
    if (task.hasKey && status === "failed") this.#unlink(task);
    if (task.hasKey && task.status === "failed") this.#link(task);
    task.status = status;
    task.timeMs = timeMs;
    task.claim = claim;
    this.#enter(task);
  }

  /** Lets at most `limit` delayed tasks whose time has come wait. The stored entries need no change. */
  promote(wallMs: number, limit: number): void {
    while (this.nextDueMs <= wallMs && limit-- > 0) {
      this.move(this.#delayed.first!, "waiting", this.nextDueMs);
    }
  }

  #enter(task: Task): void {
    switch (task.status) {
      case "waiting":
        return task.previous === undefined ? this.#ready.add(task) : undefined;
      case "delayed":
        return this.#delayed.add(task);
      case "failed":
        return void this.#failedCount++;
      case "active": {
        assert(task.previous === undefined, "only the first task of a key is active");
        const session = task.claim![0];
        this.active.set(session, (this.active.get(session) ?? new Set()).add(task));
        this.#activeCount++;
      }
    }
  }

  #leave(task: Task): void {
    switch (task.status) {
      case "waiting":
        return task.heapIndex >= 0 ? this.#ready.delete(task) : undefined;
      case "delayed":
        return this.#delayed.delete(task);
      case "failed":
        return void this.#failedCount--;
      case "active": {
        const session = task.claim![0];
        const tasks = this.active.get(session)!;
        if (tasks.delete(task) && tasks.size === 0) this.active.delete(session);
        this.#activeCount--;
      }
    }
  }

  #link(task: Task): void {
    const key = placementOf(task.name);
    const last = task.previous = this.#lastOfKey.get(key);
    if (last !== undefined) {
      assert(last.sequence < task.sequence, "the tasks of a key are linked in order");
      last.next = task;
    }
    this.#lastOfKey.set(key, task);
  }

  #unlink(task: Task): void {
    const { previous, next } = task;
    task.previous = task.next = undefined;
    if (previous !== undefined) previous.next = next;
    if (next !== undefined) {
      next.previous = previous;
      if (previous === undefined && next.status === "waiting") this.#ready.add(next);
    } else if (previous === undefined) this.#lastOfKey.delete(placementOf(task.name));
    else this.#lastOfKey.set(placementOf(task.name), previous);
  }
}
