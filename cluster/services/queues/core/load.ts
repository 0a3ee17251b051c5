import { END_CURSOR, type Entries } from "../../../store/core/replica/entries.ts";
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

const SLICE_BYTES = 128 * 1024;
const SLICE_TASKS = 1_024;

/**
 * Builds the indexes of a partition from its stored tasks, which must not change meanwhile. It
 * works in slices, so that a large backlog does not block the event loop, and yields the number of
 * tasks in each. Tasks with a key are added last, since their lines need them in order.
 */
export function* loadTasks(entries: Entries, queues: PartitionQueues): Generator<number> {
  const table = entries.tableOf(TASKS);
  const keyed: (readonly [TaskIndex, Task])[] = [];
  for (let cursor = 0; table !== undefined && cursor < END_CURSOR;) {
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
    yield page.slots.length;
  }
  keyed.sort((a, b) => a[1].sequence - b[1].sequence);
  for (let from = 0; from < keyed.length; from += SLICE_TASKS) {
    const slice = keyed.slice(from, from + SLICE_TASKS);
    for (const [index, task] of slice) index.add(task);
    yield slice.length;
  }
}

function applyState(task: Task, state: TaskState): void {
  task.attempt = state.attempt;
  task.sequence = state.sequence;
  task.timeMs = state.timeMs;
  task.claim = state.claim;
  task.suspicion = state.suspicion;
  task.isReplaced = state.isReplaced === true;
  task.isStarted = task.hasKey && state.error === undefined &&
    (state.isStarted ?? state.attempt > 0);
  if (state.claim !== undefined) task.status = "active";
  else if (state.error !== undefined) task.status = "failed";
  else if (state.isDelayed) task.status = "delayed";
}
