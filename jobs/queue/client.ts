/**
 * The handle of a queue, without workers. It checks arguments, and turns methods into commands.
 *
 * @module
 */
import { ClusterError } from "../../coordination/errors.ts";
import { upgradePending } from "../../coordination/protocol.ts";
import type { CallOptions } from "../../kit/calls.ts";
import { assertOptions } from "../../kit/pure/arguments.ts";
import { assertInteger } from "../../kit/pure/options.ts";
import { restoring } from "../../store/client/failures.ts";
import type { StoreContext, StoreHost } from "../../store/client/member.ts";
import { pages } from "../../store/client/scans.ts";
import { decodeValue, encodeValue, MAX_VALUE_LENGTH } from "../../store/values.ts";
import { ADD_OPTIONS, assertName, checkedDurationMs } from "./arguments.ts";
import { MAX_QUEUES, type Query, type TaskCounts } from "./core/commands.ts";
import { parseTaskName, placementOf, taskName } from "./core/records.ts";
import { queueCountersOf } from "./counters.ts";
import { failedPage, sendCommand, sendQuery } from "./send.ts";
import { TaskIds } from "./task_ids.ts";
import type { QueueClient, TaskOptions } from "./types.ts";

const DEFAULT_ATTEMPTS = 5;
const MAX_ATTEMPTS = 1_000_000;
const DEFAULT_BACKOFF_MS = 1_000;
const ADD = "add a task";
const CALL_OPTIONS = ["signal"];
const NO_OPTIONS = Object.freeze({});

/** Creates the handle of a queue. @throws {TypeError} When its name is invalid. */
export function queueClientOf<T>(queue: string, host: Omit<StoreHost, "onStart">): QueueClient<T> {
  assertName("use a queue", "its name", queue);

  function enter(action: string, options: CallOptions, known: readonly string[]): StoreContext {
    if (options !== NO_OPTIONS) assertOptions(action, options, known);
    const context = host.running(action);
    if (context.state.partitions.length === 0) {
      throw new Error(`Cannot ${action} as the member must be started first`);
    }
    if (context.data.level < 2) throw upgradePending(context.state, action);
    if (context.state.restore !== undefined) throw restoring(action);
    return context;
  }

  async function queryAll<R>(context: StoreContext, query: Query, { signal }: CallOptions) {
    const { partitions } = context.state;
    const results = await host.waiting(
      Promise.all(
        partitions.map((_, partition) => sendQuery<R>(context, partition, query, signal)),
      ),
    );
    return results.filter((result) => result !== undefined);
  }

  async function change(type: "retry" | "remove", id: string, options: TaskOptions) {
    const action = `${type} a task`;
    const context = enter(action, options, ["key", "signal"]);
    const { key, signal } = options;
    assertName(action, "'id'", id);
    if (key !== undefined) assertName(action, "'key'", key);
    const changed = new Set<string>();
    const send = async (name: string) => {
      const partition = host.partition(placementOf(name));
      const sent = sendCommand(context, partition, { type, queue, name }, { signal });
      if (await host.waiting(sent) === "true") changed.add(name);
    };
    if (key !== undefined) await send(taskName(id, key));
    else {
      const names = await queryAll<string[]>(context, { type: "find", queue, id }, options);
      await Promise.all(names.flat().map(send));
    }
    return changed.size > 0;
  }

  return {
    name: queue,
    async add(value, options = NO_OPTIONS) {
      const context = enter(ADD, options, ADD_OPTIONS);
      const {
        id = context.service("task ids", () => new TaskIds(context)).next(),
        key,
        attempts = DEFAULT_ATTEMPTS,
        signal,
      } = options;
      assertName(ADD, "'id'", id);
      if (key !== undefined) assertName(ADD, "'key'", key);
      assertInteger(ADD, "attempts", attempts, MAX_ATTEMPTS);
      const command = {
        type: "add",
        queue,
        name: taskName(id, key),
        delayMs: checkedDurationMs(ADD, "delayMs", options.delayMs ?? 0),
        attempts,
        backoffMs: checkedDurationMs(ADD, "backoffMs", options.backoffMs ?? DEFAULT_BACKOFF_MS),
        data: encodeValue(value, context, MAX_VALUE_LENGTH),
      } as const;
      const stats = queueCountersOf(context).of(queue).adds;
      stats.count++;
      const settings = { signal, stats, isOrdered: key !== undefined };
      const partition = host.partition(placementOf(command.name));
      if (await host.waiting(sendCommand(context, partition, command, settings)) === null) {
        return id;
      }
      const error = new ClusterError(
        "overloaded",
        `Cannot ${ADD} as ${MAX_QUEUES} queues have tasks in its partition: use fewer queues, and 'key' to order tasks`,
      );
      stats.addFailure(error);
      throw error;
    },
    async stats(options = NO_OPTIONS) {
      const context = enter("count tasks", options, CALL_OPTIONS);
      const parts = await queryAll<TaskCounts>(context, { type: "stats", queue }, options);
      const sum = (state: keyof TaskCounts) => parts.reduce((all, part) => all + part[state], 0);
      return Object.freeze({
        waiting: sum("waiting"),
        delayed: sum("delayed"),
        active: sum("active"),
        failed: sum("failed"),
      });
    },
    async *failed(options = NO_OPTIONS) {
      const context = enter("list failed tasks", options, CALL_OPTIONS);
      const { signal } = options;
      const fetch = (partition: number, cursor: number) =>
        failedPage(context, queue, partition, cursor, signal);
      for await (const { tasks } of pages(host, fetch)) {
        for (const { name, data, error, attempts, failedMs } of tasks) {
          signal?.throwIfAborted();
          yield Object.freeze({
            ...parseTaskName(name),
            data: decodeValue(data) as T,
            error,
            attempts,
            failedAt: new Date(failedMs),
          });
        }
      }
    },
    retry: (id, options = NO_OPTIONS) => change("retry", id, options),
    remove: (id, options = NO_OPTIONS) => change("remove", id, options),
  };
}
