/**
 * `queues` and its verbs.
 *
 * @module
 */
import type { EncodedFailedTask } from "../../cluster/operator/protocol.ts";
import { MAX_LISTED } from "../../dashboard/core/inventory.ts";
import { oldestReadyOf, relative } from "../../dashboard/core/inventory_words.ts";
import { counted, size } from "../../dashboard/core/words.ts";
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

/** `queues`, `queues failed QUEUE`, `queues retry|remove QUEUE ID [KEY]`, `queues retry QUEUE --all`. */
export async function queues(invocation: Invocation): Promise<Outcome> {
  const [, verb, queue, id, key, ...surplus] = invocation.words;
  // An option of another form is refused: `remove QUEUE ID --all` must not look as if it had worked.
  const options = ["prefix", "limit", "all"].filter((option) => invocation.has(option));
  const allows = (option?: string) => options.every((one) => one === option);
  if (verb === undefined && allows("prefix")) return await list(invocation);
  if (queue !== undefined && id === undefined) {
    if (verb === "failed" && allows("limit")) return await listFailed(invocation, queue);
    if (verb === "retry" && options.join() === "all") return await retryAll(invocation, queue);
  }
  const isChange = verb === "retry" || verb === "remove";
  if (isChange && id !== undefined && surplus.length === 0 && allows()) {
    return await change(invocation, verb, { queue: queue!, id, key });
  }
  throw new Failure(
    "usage",
    `queues takes [--prefix TEXT], failed QUEUE [--limit N], retry QUEUE --all, retry QUEUE ID [KEY] or remove QUEUE ID [KEY]: see ${PROGRAM} queues --help`,
  );
}

async function list(invocation: Invocation): Promise<Outcome> {
  const inventory = await inventoryOf(invocation);
  const rows = inventory.queues.map((queue): readonly Cell[] => [
    queue.name,
    queue.waiting,
    queue.delayed,
    queue.active,
    queue.failed,
    size(queue.bytes),
    oldestReadyOf(queue),
    queue.workers,
    queue.added,
    queue.done,
    queue.failedAttempts,
  ]);
  const head = [
    "QUEUE",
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
  return report(invocation, inventory, ["queues"], [table(head, rows)], "There are no queues.");
}

async function listFailed(invocation: Invocation, queue: string): Promise<Outcome> {
  const limit = invocation.integer("limit", 1, MAX_LISTED) ?? DEFAULT_LIMIT;
  const operator = await Operator.of(invocation);
  const request = { type: "failedTasks", queue, limit } as const;
  const tasks: EncodedFailedTask[] = [];
  let isTruncated = false;
  for await (const task of operator.results<EncodedFailedTask | null>(request)) {
    if (task === null) isTruncated = true;
    else if (invocation.has("json")) {
      const { text, ...rest } = task;
      printJson({ ...rest, data: JSON.parse(text) });
      await flushed();
    } else tasks.push({ ...task, text: shortened(task.text) });
  }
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

/** Copies the characters, as a slice would keep up to 1 MiB alive. */
function shortened(text: string): string {
  if (text.length <= MAX_DATA_LENGTH) return text;
  return [...text.slice(0, MAX_DATA_LENGTH - 1).toWellFormed(), "…"].join("");
}

async function change(
  invocation: Invocation,
  verb: "retry" | "remove",
  task: { readonly queue: string; readonly id: string; readonly key: string | undefined },
): Promise<Outcome> {
  const { queue, id, key } = task;
  const operator = await Operator.of(invocation);
  if (!await operator.result<boolean>({ type: `${verb}Task`, ...task })) {
    const which = key === undefined ? shown(id) : `${shown(id)} with the key ${shown(key)}`;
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
  if (invocation.has("json")) printJson({ queue, count });
  else print([printable(`Returned ${counted(count, "task")} to ${queue}.`)]);
  return "done";
}
