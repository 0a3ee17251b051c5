/**
 * `queues` and its verbs.
 *
 * @module
 */
import type { EncodedFailedTask, EncodedTask } from "../../cluster/services/queues/protocol.ts";
import {
  bareNameOf,
  type BullmqQueueStatus,
  type Inventory,
  MAX_LISTED,
} from "../../dashboard/core/inventory.ts";
import { BULLMQ_STATES } from "../../dashboard/core/bullmq_status.ts";
import { isUnserved, oldestReadyOf, relative } from "../../dashboard/core/inventory_words.ts";
import { counted, size } from "../../dashboard/core/words.ts";
import { encodeData } from "../../cluster/services/queues/caller/data.ts";
import { shown } from "../../kit/pure/words.ts";
import { Failure, type Outcome } from "../failure.ts";
import { PROGRAM } from "../grammar.ts";
import type { Invocation } from "../invocation.ts";
import { Operator } from "../member_connection.ts";
import { type Cell, flushed, note, print, printable, printJson, table } from "../terminal.ts";
import { inventoryOf, report } from "./inventory.ts";

const DEFAULT_LIMIT = 100;
/** The part of a task's data that the table shows. */
const MAX_DATA_LENGTH = 60;

interface TaskAddress {
  readonly queue: string;
  readonly id: string;
  readonly key: string | undefined;
}

/** `queues`, `queues pause|resume|tasks|failed QUEUE`, `queues show|retry|remove QUEUE ID [KEY]`, `queues retry QUEUE --all`. */
export async function queues(invocation: Invocation): Promise<Outcome> {
  const [, verb, queue, id, key, ...surplus] = invocation.words;
  // An option of another form is refused: `remove QUEUE ID --all` must not look as if it had worked.
  const options = ["prefix", "limit", "all"].filter((option) => invocation.has(option));
  const allows = (option?: string) => options.every((one) => one === option);
  if (verb === undefined && allows("prefix")) return await list(invocation);
  if (queue !== undefined && id === undefined) {
    if ((verb === "pause" || verb === "resume") && allows()) {
      return await setPaused(invocation, verb, queue);
    }
    if (verb === "tasks" && allows("limit")) return await listTasks(invocation, queue);
    if (verb === "failed" && allows("limit")) return await listFailed(invocation, queue);
    if (verb === "retry" && options.join() === "all") return await retryAll(invocation, queue);
  }
  if (id !== undefined && surplus.length === 0 && allows()) {
    const task = { queue: queue!, id, key };
    if (verb === "show") return await showFailed(invocation, task);
    if (verb === "retry" || verb === "remove") return await change(invocation, verb, task);
  }
  throw new Failure(
    "usage",
    `queues takes [--prefix TEXT], pause QUEUE, resume QUEUE, tasks QUEUE [--limit N], failed QUEUE [--limit N], show QUEUE ID [KEY], retry QUEUE --all, retry QUEUE ID [KEY] or remove QUEUE ID [KEY]: see ${PROGRAM} queues --help`,
  );
}

async function list(invocation: Invocation): Promise<Outcome> {
  const inventory = await inventoryOf(invocation);
  const rows = inventory.queues.map((queue): readonly Cell[] => [
    queue.name,
    queue.isPaused ? ["paused", "warn"] : "",
    queue.waiting,
    queue.delayed,
    queue.active,
    queue.failed,
    size(queue.memoryBytes),
    oldestReadyOf(queue),
    queue.workers,
    queue.added,
    queue.done,
    queue.failedAttempts,
  ]);
  const head = [
    "QUEUE",
    "STATE",
    "WAITING",
    "DELAYED",
    "ACTIVE",
    "FAILED",
    "SIZE",
    "OLDEST READY",
    "WORKERS",
    "ADDED",
    "DONE",
    "FAILED ATTEMPTS",
  ];
  const tables = [table(head, rows), bullmqTable(inventory.bullmqQueues)];
  return report(invocation, inventory, ["queues", "bullmqQueues"], tables, "There are no queues.");
}

function bullmqTable(queues: readonly BullmqQueueStatus[]): readonly string[] {
  return table(
    [
      "BULLMQ QUEUE",
      "STATE",
      ...BULLMQ_STATES.map((state) => state.toUpperCase()),
      "WORKERS",
      "SIZE",
    ],
    queues.map((queue): readonly Cell[] => [
      queue.name,
      queue.isPaused ? ["paused", "warn"] : isUnserved(queue) ? ["no worker", "warn"] : "",
      ...BULLMQ_STATES.map((state) => queue.counts[state]),
      queue.workers,
      size(queue.memoryBytes),
    ]),
  );
}

/**
 * The verbs do not reach BullMQ's queues, and must not report one as paused or as free of failures.
 *
 * @throws {Failure} When only BullMQ has a queue of this name.
 */
function refuseBullmq({ queues, bullmqQueues }: Inventory, queue: string): void {
  if (queues.some(({ name }) => name === queue)) return;
  if (!bullmqQueues.some((one) => one.name === queue || bareNameOf(one) === queue)) return;
  throw new Failure(
    "failed",
    `the queue ${
      shown(queue)
    } is BullMQ's, which this command only lists: use its API or Bull Board`,
  );
}

async function listTasks(invocation: Invocation, queue: string): Promise<Outcome> {
  const { tasks, isTruncated } = await receiveTasks<EncodedTask>(invocation, "tasks", queue);
  const nowMs = Date.now();
  const rows = tasks.sort((a, b) => a.addedMs - b.addedMs).map((task) => [
    task.id,
    task.key ?? "",
    task.state,
    relative(task.addedMs, nowMs),
    task.dueMs === undefined ? "" : relative(task.dueMs, nowMs),
    task.attempts,
    task.text,
  ]);
  if (rows.length > 0) {
    print(table(["ID", "KEY", "STATE", "ADDED", "DUE", "ATTEMPTS", "DATA"], rows));
  } else if (!invocation.has("json")) print([printable(`The queue ${queue} has no tasks.`)]);
  if (isTruncated) note(["There are more tasks: queues counts them, and --limit lists more."]);
  return "done";
}

/** With `--json` it prints the tasks as they arrive, and returns none. */
async function receiveTasks<T extends EncodedTask | EncodedFailedTask>(
  invocation: Invocation,
  type: "tasks" | "failedTasks",
  queue: string,
): Promise<{ tasks: T[]; limit: number; isTruncated: boolean }> {
  const limit = invocation.integer("limit", 1, MAX_LISTED) ?? DEFAULT_LIMIT;
  const operator = await Operator.of(invocation);
  const tasks: T[] = [];
  let [isEmpty, isTruncated] = [true, false];
  for await (const task of operator.results<T | null>({ type, queue, limit })) {
    isEmpty = false;
    if (task === null) isTruncated = true;
    else if (invocation.has("json")) await printTaskJson(task);
    else tasks.push({ ...task, text: shortened(dataOf(task.text)) });
  }
  if (isEmpty) refuseBullmq(await inventoryOf(invocation, queue), queue);
  return { tasks, limit, isTruncated };
}

async function listFailed(invocation: Invocation, queue: string): Promise<Outcome> {
  const { tasks, limit, isTruncated } = await receiveTasks<EncodedFailedTask>(
    invocation,
    "failedTasks",
    queue,
  );
  if (!invocation.has("json")) {
    const nowMs = Date.now();
    const rows = tasks.sort((a, b) => b.failedMs - a.failedMs).map((
      { id, key = "", failedMs, attempts, text, error },
    ) => [id, key, relative(failedMs, nowMs), attempts, text, error]);
    print(
      rows.length > 0
        ? table(["ID", "KEY", "FAILED", "ATTEMPTS", "DATA", "ERROR"], rows)
        : [printable(`The queue ${queue} has no failed tasks.`)],
    );
  }
  if (isTruncated) {
    note([`More than these ${limit} have failed: queues counts them, and --limit lists more.`]);
  }
  return "done";
}

async function showFailed(invocation: Invocation, address: TaskAddress): Promise<Outcome> {
  const operator = await Operator.of(invocation, Infinity);
  let count = 0;
  for await (
    const task of operator.results<EncodedFailedTask>({ type: "failedTask", ...address })
  ) {
    count++;
    if (invocation.has("json")) await printTaskJson(task);
    else print([...count > 1 ? [""] : [], ...linesOf(task).map(printable)]);
  }
  if (count > 0) return "done";
  refuseBullmq(await inventoryOf(invocation, address.queue), address.queue);
  throw new Failure(
    "failed",
    `the queue ${shown(address.queue)} has no failed task ${
      describeTask(address)
    }: see queues failed`,
  );
}

function linesOf(task: EncodedFailedTask): readonly string[] {
  const { failedMs, attempts, text, error, trace = error, failure = "{}" } = task;
  const fields = Object.entries(JSON.parse(failure)).filter(([name]) =>
    !["name", "message", "stack"].includes(name) && !trace.includes(`\n  [${name}] `)
  );
  return [
    `Task ${describeTask(task)} failed ${relative(failedMs, Date.now())}, after ${
      counted(attempts, "attempt")
    }.`,
    `Data: ${dataOf(text)}`,
    // Indented, so that a message with line breaks cannot pass for another task.
    ...trace.split("\n").map((line) => `  ${line}`),
    ...fields.map(([name, value]) => `    ${name}: ${JSON.stringify(value)}`),
  ];
}

function dataOf(text: string): string {
  return text === encodeData(undefined) ? "none" : text;
}

function describeTask({ id, key }: Pick<EncodedFailedTask, "id" | "key">): string {
  return key === undefined ? shown(id) : `${shown(id)} with the key ${shown(key)}`;
}

async function printTaskJson(
  { text, failure, trace: _, ...rest }: Pick<EncodedFailedTask, "text" | "failure" | "trace">,
): Promise<void> {
  printJson({ ...rest, failure: failure && JSON.parse(failure), data: JSON.parse(text) });
  await flushed();
}

async function setPaused(
  invocation: Invocation,
  verb: "pause" | "resume",
  queue: string,
): Promise<Outcome> {
  const operator = await Operator.of(invocation);
  const inventory = await inventoryOf(invocation, queue);
  refuseBullmq(inventory, queue);
  const isPaused = verb === "pause";
  await operator.result({ type: "admin", path: "/pause-queue", body: { queue, paused: isPaused } });
  const message = isPaused ? `Paused ${queue}. Its active tasks run on.` : `Resumed ${queue}.`;
  if (invocation.has("json")) printJson({ queue, isPaused });
  else print([printable(message)]);
  if (!inventory.queues.some(({ name }) => name === queue)) {
    note([printable(`The queue ${queue} has neither tasks nor workers: check its name.`)]);
  }
  return "done";
}

/** Copies the characters, as a slice would keep up to 1 MiB alive. */
function shortened(text: string): string {
  if (text.length <= MAX_DATA_LENGTH) return text;
  return [...text.slice(0, MAX_DATA_LENGTH - 1).toWellFormed(), "…"].join("");
}

async function change(
  invocation: Invocation,
  verb: "retry" | "remove",
  task: TaskAddress,
): Promise<Outcome> {
  const { queue, id } = task;
  const operator = await Operator.of(invocation);
  if (!await operator.result<boolean>({ type: `${verb}Task`, ...task })) {
    refuseBullmq(await inventoryOf(invocation, queue), queue);
    const which = describeTask(task);
    const why = verb === "retry"
      ? `has no failed task ${which}: see queues failed`
      : `has no task ${which}, or it is active`;
    throw new Failure("failed", `the queue ${shown(queue)} ${why}`);
  }
  if (invocation.has("json")) {
    printJson({ ...task, [verb === "retry" ? "retried" : "removed"]: true });
  } else print([printable(verb === "retry" ? `Returned ${id} to ${queue}.` : `Removed ${id}.`)]);
  return "done";
}

async function retryAll(invocation: Invocation, queue: string): Promise<Outcome> {
  const operator = await Operator.of(invocation, Infinity);
  let count = 0;
  try {
    for await (const more of operator.results<number>({ type: "retryFailed", queue })) {
      count += more;
    }
  } catch (error) {
    if (count > 0) note([`At least ${counted(count, "task")} returned to the queue.`]);
    throw error;
  }
  if (count === 0) refuseBullmq(await inventoryOf(invocation, queue), queue);
  if (invocation.has("json")) printJson({ queue, count });
  else print([printable(`Returned ${counted(count, "task")} to ${queue}.`)]);
  return "done";
}
