import type { TaskCounts } from "./commands.ts";
import type { KeyLine } from "./key_line.ts";
import type { Claim, Suspicion } from "./records.ts";

/** A task that waits is ready unless the order or a limit of its key blocks it. */
export type TaskStatus = keyof TaskCounts;

/** One task in a leader's index. */
export class Task {
  readonly name: string;
  bytes: number;
  sequence: number;
  /** When it became or becomes ready, or when it failed for good. */
  timeMs: number;
  priority: number;
  status: TaskStatus = "waiting";
  attempt: number = 0;
  claim: Claim | undefined;
  /** Whether it was claimed since it joined the line of its key. */
  isStarted: boolean = false;
  /** Whether it got new data while active, and so runs again at `timeMs`. */
  isReplaced: boolean = false;
  suspicion: Suspicion | undefined;
  heapIndex: number = -1;
  /** Set while it has a key and has not failed for good. */
  line: KeyLine | undefined;
  /** Its neighbours among the tasks of its key that have not started. */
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
