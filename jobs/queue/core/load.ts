import { END_CURSOR, type Entries } from "../../../store/core/entries.ts";
import { TASKS } from "../../../store/core/keys.ts";
import type { PartitionQueues } from "./partition_queues.ts";
import {
  headerLengthOf,
  headerOf,
  MAX_HEADER_BYTES,
  parseKey,
  stateKey,
  type TaskState,
} from "./records.ts";
import { Task } from "./task.ts";
import type { TaskIndex } from "./task_index.ts";

const SLICE_BYTES = 512 * 1024;
const SLICE_TASKS = 8_192;

/** Indexes a partition's stored tasks, which must not change meanwhile. It yields after each few milliseconds of work. */
export function* loadTasks(entries: Entries, queues: PartitionQueues): Generator<void> {
  const table = entries.tableOf(TASKS);
  const keyed: (readonly [TaskIndex, Task])[] = [];
  for (let cursor = 0; table !== undefined && cursor < END_CURSOR;) {
    if (cursor > 0) yield;
    const page = table.scan(cursor, SLICE_BYTES);
    cursor = page.cursor;
    for (const slot of page.slots) {
      const { queue, name } = parseKey(table.keyAt(slot));
      const start = table.textAt(slot, MAX_HEADER_BYTES);
      const [sequence, addedMs, delayMs, , , priority = 0] = headerOf(start);
      const bytes = name.length + table.valueBytesAt(slot) - headerLengthOf(start);
      const task = new Task(name, bytes, sequence, addedMs + delayMs, priority);
      const state = entries.peek(stateKey(queue, name)).text;
      if (state !== null) applyState(task, JSON.parse(state));
      else if (delayMs > 0) task.status = "delayed";
      queues.lastSequence = Math.max(queues.lastSequence, task.sequence);
      if (task.hasKey) keyed.push([queues.open(queue), task]);
      else queues.open(queue).add(task);
    }
  }
  keyed.sort((a, b) => a[1].sequence - b[1].sequence);
  for (const [count, [index, task]] of keyed.entries()) {
    if (count % SLICE_TASKS === SLICE_TASKS - 1) yield;
    index.add(task);
  }
}

function applyState(task: Task, state: TaskState): void {
  task.attempt = state.attempt;
  task.sequence = state.sequence;
  task.timeMs = state.timeMs;
  task.claim = state.claim;
  task.isReplaced = state.isReplaced === true;
  task.isStarted = task.hasKey && state.error === undefined &&
    (state.isStarted ?? state.attempt > 0);
  if (state.claim !== undefined) task.status = "active";
  else if (state.error !== undefined) task.status = "failed";
  else if (state.isDelayed) task.status = "delayed";
}
