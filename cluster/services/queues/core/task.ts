import { blankOf } from "../../../../kit/pure/blank.ts";
import type { TaskCounts } from "./commands.ts";
import type { KeyLine } from "./key_line.ts";
import type { Claim, Suspicion } from "./records.ts";

/**
 * The status of a task. A `waiting` task is ready unless the order or a limit of its key blocks it.
 */
export type TaskStatus = keyof TaskCounts;

/** One task in a leader's index. Its data stays in the stored entry. */
export class Task {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  readonly name: string;
  bytes: number;
  sequence: number;
  /** The wall time at which the task became or becomes ready, or at which it failed permanently. */
  timeMs: number;
  priority: number;
  status: TaskStatus = "waiting";
  attempt: number = 0;
  claim: Claim | undefined;
  /** Whether the task has been claimed since it joined the line of its key. */
  isStarted: boolean = false;
  /** Whether the task got new data while it was active, and so runs again from `timeMs` on. */
  isReplaced: boolean = false;
  suspicion: Suspicion | undefined;
  heapIndex: number = -1;
  /**
   * The line of its key. A task without a key has none, nor has one that has failed permanently.
   */
  line: KeyLine | undefined;
  /** Its neighbours in the line's list of tasks that have never been claimed. */
  previous: Task | undefined;
  next: Task | undefined;

  constructor(name: string, bytes: number, sequence: number, timeMs: number, priority: number) {
    this.name = name;
    this.bytes = bytes;
    this.sequence = sequence;
    this.timeMs = timeMs;
    this.priority = priority;
  }

  get isSuspect(): boolean {
    return this.suspicion !== undefined && this.suspicion !== "noted";
  }

  get hasKey(): boolean {
    return this.name.includes("\0");
  }
}

export function isMoreUrgent(a: Task, b: Task): boolean {
  return a.priority === b.priority ? isOlder(a, b) : a.priority > b.priority;
}

export function isOlder(a: Task, b: Task): boolean {
  return a.timeMs < b.timeMs || (a.timeMs === b.timeMs && a.sequence < b.sequence);
}
