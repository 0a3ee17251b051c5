/**
 * The handle of a queue, without workers. It checks arguments, and turns methods into commands.
 *
 * @module
 */
import { type Feature, hasFeature } from "../../coordination/core/features.ts";
import { upgradePending } from "../../coordination/protocol.ts";
import type { CallOptions } from "../../kit/calls.ts";
import { assertOptions } from "../../kit/pure/arguments.ts";
import { restoring } from "../../store/client/failures.ts";
import type { StoreContext, StoreHost } from "../../store/client/member.ts";
import { pages } from "../../store/client/scans.ts";
import { addBatchesOf } from "./add_batches.ts";
import { ADD_OPTIONS, assertName, taskSettingsOf } from "./arguments.ts";
import type { Query, TaskCounts, TaskOutcome } from "./core/commands.ts";
import { placementOf, taskName } from "./core/records.ts";
import { queueCountersOf } from "./counters.ts";
import { encodeData } from "./data.ts";
import { policiesOf } from "./policies.ts";
import { addErrorOf, failedTaskOf, resultOf } from "./responses.ts";
import { outcomeOf } from "./results.ts";
import { failedPage, sendCommand, sendQuery } from "./send.ts";
import { TaskIds } from "./task_ids.ts";
import type { QueueClient, QueueControls, ResultOptions, TaskOptions } from "./types.ts";

const ADD = "add a task";
const CALL_OPTIONS = ["signal"];
const NO_OPTIONS = Object.freeze({});

type Host = Omit<StoreHost, "onStart">;

/** The member, if it can serve a call that needs a protocol level. */
export function servingContext(
  host: Host,
  action: string,
  feature: Feature = "queues",
): StoreContext {
  const context = host.running(action);
  if (context.state.partitions.length === 0) {
    throw new Error(`Cannot ${action} as the member must be started first`);
  }
  if (!hasFeature(context.data, feature)) throw upgradePending(context.state, action, feature);
  if (context.state.restore !== undefined) throw restoring(action);
  return context;
}

/** Waits for the end of a task, at most for `maxWaitMs`. */
export function awaitOutcome(
  host: Host,
  queue: string,
  id: string,
  options: ResultOptions,
  maxWaitMs?: number,
): Promise<TaskOutcome> {
  const action = "get a task's result";
  assertOptions(action, options, ["key", "signal"]);
  assertName(action, "'id'", id);
  if (options.key !== undefined) assertName(action, "'key'", options.key);
  const context = servingContext(host, action, "queuePolicies");
  const name = taskName(id, options.key);
  const task = { partition: host.partition(placementOf(name)), queue, name };
  return host.waiting(
    context.calls.run(action, options, (signal) => outcomeOf(context, task, signal, maxWaitMs)),
  );
}

/** Creates the handle of a queue. @throws {TypeError} When its name is invalid. */
export function queueClientOf<T, R = unknown>(
  queue: string,
  host: Host,
): QueueClient<T> & QueueControls<R> {
  assertName("use a queue", "its name", queue);

  function enter(action: string, options: CallOptions, known: readonly string[]): StoreContext {
    if (options !== NO_OPTIONS) assertOptions(action, options, known);
    const context = servingContext(host, action);
    addBatchesOf(context).flush();
    return context;
  }

  async function setPaused(paused: boolean, options: CallOptions): Promise<void> {
    const action = `${paused ? "pause" : "resume"} a queue`;
    const policies = policiesOf(enter(action, options, CALL_OPTIONS));
    await host.waiting(policies.commit(action, { name: queue, paused }, options));
  }

  async function queryAll<Part>(context: StoreContext, query: Query, { signal }: CallOptions) {
    const { partitions } = context.state;
    const results = await host.waiting(
      Promise.all(
        partitions.map((_, partition) => sendQuery<Part>(context, partition, query, signal)),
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
      if (options !== NO_OPTIONS) assertOptions(ADD, options, ADD_OPTIONS);
      const context = servingContext(host, ADD);
      const {
        id = context.service("task ids", () => new TaskIds(context)).next(),
        key,
        signal,
      } = options;
      assertName(ADD, "'id'", id);
      if (key !== undefined) assertName(ADD, "'key'", key);
      const { delayMs, attempts, backoffMs, priority, onDuplicate } = taskSettingsOf(options);
      if (
        !hasFeature(context.data, "taskOptions") && (priority || onDuplicate || value === undefined)
      ) {
        const what = priority
          ? "with 'priority'"
          : onDuplicate
          ? "with 'onDuplicate'"
          : "without data";
        throw upgradePending(context.state, `${ADD} ${what}`, "taskOptions");
      }
      const command = {
        type: "add",
        queue,
        name: taskName(id, key),
        delayMs,
        attempts,
        backoffMs,
        priority,
        onDuplicate,
        data: encodeData(value),
      } as const;
      const stats = queueCountersOf(context).of(queue).adds;
      stats.count++;
      const partition = host.partition(placementOf(command.name));
      const isOrdered = key !== undefined || onDuplicate === "replace";
      const isBatched = options.id === undefined && onDuplicate !== "replace" &&
        signal === undefined &&
        hasFeature(context.data, "addBatches");
      const batches = addBatchesOf(context);
      const refusal = await host.waiting(
        isBatched
          ? batches.add(partition, command, stats, key)
          : batches.addAlone(partition, command, { signal, stats, isOrdered }),
      );
      if (refusal === null) return id;
      const error = addErrorOf(refusal, queue, id);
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
        for (const task of tasks) {
          signal?.throwIfAborted();
          yield failedTaskOf<T>(task);
        }
      }
    },
    async result(id, options = NO_OPTIONS) {
      return resultOf(await awaitOutcome(host, queue, id, options), queue, id) as R;
    },
    pause: (options = NO_OPTIONS) => setPaused(true, options),
    resume: (options = NO_OPTIONS) => setPaused(false, options),
    async isPaused(options = NO_OPTIONS) {
      const context = enter("read a queue's state", options, CALL_OPTIONS);
      // After a commit, this member's state is current.
      await host.waiting(context.propose({ type: "advance", past: 0 }, options.signal));
      return policiesOf(context).recordOf(queue)?.paused === true;
    },
    retry: (id, options = NO_OPTIONS) => change("retry", id, options),
    remove: (id, options = NO_OPTIONS) => change("remove", id, options),
  };
}
