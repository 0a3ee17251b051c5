/**
 * The operator's commands for queues.
 *
 * @module
 */
import { assertConsensus } from "../../coordination/coordination.ts";
import { refuseField } from "../../member/operator/admin_operations.ts";
import type { CommandContext } from "../../member/service.ts";
import { assertName } from "./caller/arguments.ts";
import { queueClientOf } from "./caller/queue_calls.ts";
import type { FailedPage, FoundTask } from "./core/commands.ts";
import { parseKey, parseTaskName, placementOf, resultKey, taskKey } from "./core/records.ts";
import { encodeData } from "./caller/data.ts";
import { failureOf } from "./caller/failures.ts";
import { failedPage, sendCommand, sendQuery } from "./caller/send.ts";
import { traceOf } from "./caller/trace.ts";
import { restoring } from "../../store/caller/failures.ts";
import type { StoreContext } from "../../store/caller/member.ts";
import { clearEntries, listEntries } from "../../store/caller/prefix_calls.ts";
import { nextTurn, pages } from "../../store/caller/scans.ts";
import { END_CURSOR } from "../../store/table/table.ts";
import type { EncodedFailedTask, EncodedTask, QueueRequest } from "./protocol.ts";

const ACTION = "execute the command";
const CONCURRENT_RETRIES = 128;
const CONCURRENT_REMOVALS = 256;
const MAX_FAILED_LISTED = 100;
const MAX_ERROR_LENGTH = 1_000;

/** Yields the results of a request. */
export async function* executeOnQueue(
  request: QueueRequest,
  { runtime: context, signal }: CommandContext,
): AsyncGenerator<unknown> {
  const { queue } = request;
  const { host } = context;
  assertName(ACTION, "the name of a queue", queue);
  if (context.state.restore !== undefined) throw restoring(ACTION);
  const fetch = (partition: number, cursor: number) =>
    failedPage(context, queue, partition, cursor, signal);
  switch (request.type) {
    case "retryTask":
    case "removeTask": {
      const method = request.type === "retryTask" ? "retry" : "remove";
      const { id, key } = request;
      return yield await queueClientOf(queue, host)[method](id, key === undefined ? {} : { key });
    }
    case "retryFailed":
      for (const partition of context.state.partitions.keys()) {
        yield await retryFailed(context, queue, partition, signal);
      }
      return;
    case "failedTask":
      assertName(ACTION, "'id'", request.id);
      for await (const { tasks } of pages(context, fetch)) {
        for (const task of tasks) {
          const { id, key } = parseTaskName(task.name);
          if (id === request.id && key === (request.key ?? key)) yield encodeFailedTask(task);
        }
        await nextTurn(context);
      }
      return;
    case "tasks": {
      let left = request.limit;
      for await (const entries of listEntries(context, taskKey(queue, ""), signal)) {
        for (const [key] of entries) {
          if (!(left > 0)) return yield null;
          const { name } = parseKey(key);
          const partition = host.partition(placementOf(name));
          const task = await sendQuery<FoundTask>(
            context,
            partition,
            { type: "get", queue, name },
            signal,
          );
          if (task === undefined || task.state === "done") continue;
          const { state, data: text, attempts, addedMs, dueMs } = task;
          yield {
            ...parseTaskName(name),
            state,
            text,
            attempts,
            addedMs,
            dueMs,
          } satisfies EncodedTask;
          left--;
        }
      }
      return;
    }
    case "failedTasks": {
      let left = request.limit;
      for await (const { tasks } of pages(context, fetch)) {
        for (const task of tasks) {
          if (!(left-- > 0)) return yield null;
          yield encodeFailedTask(task);
        }
      }
    }
  }
}

function encodeFailedTask(task: FailedPage["tasks"][number]): EncodedFailedTask {
  const { name, data, error, details, attempts, failedMs } = task;
  const failure = failureOf(error, details);
  return {
    ...parseTaskName(name),
    text: data,
    error,
    trace: traceOf(failure),
    failure: encodeData(failure),
    attempts,
    failedMs,
  };
}

/** Lists first, so that the tasks of a key return in their former order, and each only once. */
async function retryFailed(
  context: StoreContext,
  queue: string,
  partition: number,
  signal: AbortSignal,
): Promise<number> {
  const failed: { readonly name: string; readonly sequence: number }[] = [];
  for (let cursor = 0; cursor < END_CURSOR;) {
    await nextTurn(context);
    const page = await failedPage(context, queue, partition, cursor, signal);
    for (const { name, sequence } of page.tasks) failed.push({ name, sequence });
    cursor = page.cursor;
  }
  failed.sort((a, b) => a.sequence - b.sequence);
  const lines = Map.groupBy(failed, ({ name }) => placementOf(name)).values();
  let count = 0;
  await Promise.all(Array.from({ length: CONCURRENT_RETRIES }, async () => {
    for (const line of lines) {
      for (const { name } of line) {
        const command = { type: "retry", queue, name } as const;
        if (await sendCommand(context, partition, command, { signal }) === "true") count++;
        await nextTurn(context);
      }
    }
  }));
  return count;
}

/** Tasks go through their leader, which has an index of them and keeps the active ones. */
export async function clearQueue(
  queue: string,
  { runtime, signal }: CommandContext,
): Promise<void> {
  assertName("clear a queue", "its name", queue);
  const remove = (name: string) =>
    sendCommand(runtime, runtime.host.partition(placementOf(name)), {
      type: "remove",
      queue,
      name,
    });
  for await (const entries of listEntries(runtime, taskKey(queue, ""), signal)) {
    for (let at = 0; at < entries.length; at += CONCURRENT_REMOVALS) {
      signal.throwIfAborted();
      const slice = entries.slice(at, at + CONCURRENT_REMOVALS);
      await Promise.all(slice.map(([key]) => remove(parseKey(key).name)));
      await nextTurn(runtime);
    }
  }
  await clearEntries(runtime, resultKey(queue, ""), signal);
}

/** Some of a queue's failed tasks, the latest first and without their data. */
export async function listFailedTasks(
  { queue }: Readonly<Record<string, unknown>>,
  context: CommandContext,
): Promise<{ readonly tasks: readonly object[]; readonly truncated: boolean }> {
  if (typeof queue !== "string") refuseField("queue", "the name of a queue", queue);
  assertConsensus(context.runtime.coordination, "list failed tasks");
  const tasks = [];
  let truncated = false;
  const request = { type: "failedTasks", queue, limit: MAX_FAILED_LISTED } as const;
  for await (const task of executeOnQueue(request, context)) {
    truncated = task === null;
    if (truncated) break;
    const { id, key, error, attempts, failedMs } = task as EncodedFailedTask;
    tasks.push({ id, key, error: error.slice(0, MAX_ERROR_LENGTH), attempts, failedMs });
  }
  return { tasks: tasks.sort((a, b) => b.failedMs - a.failedMs), truncated };
}

/** Returns a failed task to its queue. @returns Whether there was such a task. */
export async function retryTask(
  { queue, id, key }: Readonly<Record<string, unknown>>,
  context: CommandContext,
): Promise<unknown> {
  if (typeof queue !== "string") refuseField("queue", "the name of a queue", queue);
  if (typeof id !== "string") refuseField("id", "the id of a task", id);
  if (key !== undefined && typeof key !== "string") refuseField("key", "a string", key);
  assertConsensus(context.runtime.coordination, "retry a task");
  return (await Array.fromAsync(executeOnQueue({ type: "retryTask", queue, id, key }, context)))[0];
}

/** Pauses or resumes a queue. */
export async function pauseQueue(
  { queue, paused }: Readonly<Record<string, unknown>>,
  { runtime, signal }: CommandContext,
): Promise<void> {
  if (typeof queue !== "string") refuseField("queue", "the name of a queue", queue);
  if (typeof paused !== "boolean") refuseField("paused", "true or false", paused);
  assertConsensus(runtime.coordination, "pause a queue");
  const handle = queueClientOf(queue, runtime.host);
  await (paused ? handle.pause({ signal }) : handle.resume({ signal }));
}
