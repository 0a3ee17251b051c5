/**
 * The reads of a partition's queues.
 *
 * @module
 */
import { END_CURSOR } from "../../../store/core/replica/entries.ts";
import { TASK_STATES } from "../../../store/core/keys.ts";
import type { LogTail } from "../../../store/core/leader/log_tail.ts";
import type { Claimed, FailedPage, FoundTask, Query, TaskOutcome } from "./commands.ts";
import type { PartitionQueues } from "./partition_queues.ts";
import {
  dataOf,
  headerOf,
  parseKey,
  resultKey,
  stateKey,
  taskKey,
  type TaskState,
} from "./records.ts";
import type { TaskIndex } from "./task_index.ts";

const PAGE_BYTES = 128 * 1024;
const MAX_FOUND = 1_000;
/**
 * Bounds the response to a claim request. Only a repeated request can reach this, after its tasks
 * were replaced by larger ones. Further tasks then come without data, and the worker releases them.
 */
const MAX_CLAIMED_LENGTH = 4 * 1024 * 1024;

/** Evaluates a query about a queue that has tasks in this partition. */
export function evaluateQuery(
  tail: LogTail,
  index: TaskIndex,
  query: Exclude<Query, { readonly type: "result" | "get" }>,
): unknown {
  switch (query.type) {
    case "stats":
      return index.counts;
    case "find":
      return index.withId(query.id).take(MAX_FOUND).map(({ name }) => name).toArray();
    case "failed":
      return failedPage(tail, index, query.cursor);
  }
}

/**
 * Returns a task's outcome so far. A task that exists hides the kept result of an earlier task with
 * the same name.
 */
export function evaluateResult(
  tail: LogTail,
  queues: PartitionQueues,
  { queue, name }: { readonly queue: string; readonly name: string },
  wallMs: number,
): TaskOutcome {
  if (queues.recordOf(queue)?.policy.keepResultMs === undefined) return ["notKept"];
  const task = queues.indexes.get(queue)?.tasks.get(name);
  if (task === undefined) {
    const { text, expiresAtMs } = tail.get(resultKey(queue, name));
    return text !== null && expiresAtMs > wallMs ? ["done", text] : ["unknown"];
  }
  if (task.status !== "failed") return ["pending"];
  const { error, details }: TaskState = JSON.parse(tail.get(stateKey(queue, name)).text!);
  return details === undefined ? ["failed", error!] : ["failed", error!, details];
}

/** Looks up a task. As in {@link evaluateResult}, a task that exists hides an earlier result. */
export function evaluateGet(
  tail: LogTail,
  queues: PartitionQueues,
  query: { readonly queue: string; readonly name: string },
  wallMs: number,
): FoundTask | undefined {
  const { queue, name } = query;
  const task = queues.indexes.get(queue)?.tasks.get(name);
  if (task === undefined) {
    const [outcome] = evaluateResult(tail, queues, query, wallMs);
    return outcome === "done" ? { name, state: "done" } : undefined;
  }
  const text = tail.get(taskKey(queue, name)).text!;
  const [, addedMs, , maxAttempts] = headerOf(text);
  const { status: state, attempt: attempts } = task;
  const found = { name, state, data: dataOf(text), attempts, maxAttempts, addedMs };
  if (state === "delayed") return { ...found, dueMs: task.timeMs };
  if (state !== "failed") return found;
  const { error, details }: TaskState = JSON.parse(tail.get(stateKey(queue, name)).text!);
  return { ...found, error, details };
}

/**
 * Appends the tasks' data to the result of a claim request, so that the log need not hold it twice.
 */
export function withData(tail: LogTail, queue: string, result: string): string {
  let response = result;
  for (const [name] of (JSON.parse(result) as Claimed)[0]) {
    const text = response.length < MAX_CLAIMED_LENGTH ? tail.get(taskKey(queue, name)).text : null;
    response += `\n${dataOf(text ?? "")}`;
  }
  return response;
}

/**
 * Returns a page of failed tasks. It scans the entries with states, which skips a backlog that has
 * never been claimed. The cursor is valid on every replica, so a listing survives a leader change.
 */
function failedPage(tail: LogTail, index: TaskIndex, cursor: number): FailedPage {
  const table = tail.replica.entries.tableOf(TASK_STATES);
  const tasks: FailedPage["tasks"][number][] = [];
  if (table === undefined || index.counts.failed === 0) return { tasks, cursor: END_CURSOR };
  for (let bytes = 0; bytes < PAGE_BYTES && cursor < END_CURSOR;) {
    const page = table.scan(cursor, 1);
    cursor = page.cursor;
    for (const slot of page.slots) {
      const { queue, name } = parseKey(table.keyAt(slot));
      bytes += table.bytesAt(slot);
      if (queue !== index.queue || index.tasks.get(name)?.status !== "failed") continue;
      const state: TaskState = JSON.parse(tail.get(stateKey(queue, name)).text!);
      const data = dataOf(tail.get(taskKey(queue, name)).text!);
      bytes += data.length;
      tasks.push({
        name,
        data,
        error: state.error!,
        details: state.details,
        attempts: state.attempt,
        failedMs: state.timeMs,
        sequence: state.sequence,
      });
    }
  }
  return { tasks, cursor };
}
