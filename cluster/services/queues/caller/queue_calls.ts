/**
 * The handle of a queue, without workers. It checks arguments, and turns methods into commands.
 *
 * @module
 */
import type { CallOptions } from "../../../../kit/calls.ts";
import { assertOptions } from "../../../../kit/pure/arguments.ts";
import { restoring } from "../../../store/caller/failures.ts";
import { delivered, type StoreHost } from "../../../store/caller/member.ts";
import { type PolicyHandle, policyHandleOf } from "../../../store/caller/policy_handle.ts";
import { pages } from "../../../store/caller/scans.ts";
import { assertNoExtra } from "../../../store/selectors.ts";
import { ADD_OPTIONS, assertName, policyOf, taskSettingsOf } from "./arguments.ts";
import type { FoundTask, TaskCounts, TaskOutcome } from "../core/commands.ts";
import { placementOf, taskName } from "../core/records.ts";
import { encodeData } from "./data.ts";
import { failedTaskOf, resultOf, taskInfoOf } from "./responses.ts";
import { TaskIds } from "./task_ids.ts";
import type {
  QueueClient,
  QueueControls,
  QueueOptions,
  ResultOptions,
  TaskOptions,
} from "./types.ts";
import type { Caller } from "../../../coordination/engine.ts";
import { QUEUES } from "./endpoint.ts";
import type { QueueEndpoint } from "./local_endpoint.ts";
import type { ComponentKey } from "../../../coordination/components.ts";

const TASK_IDS: ComponentKey<TaskIds> = { name: "task ids" };

const ADD = "add a task";
const CALL_OPTIONS = ["signal"];
const NO_OPTIONS = Object.freeze({});

/** Every method of a handle can reach its host, and so keeps the `policy` declared. */
type Host = Omit<StoreHost<Caller>, "onStart"> & { readonly policy?: PolicyHandle };

/** Declares the policy that a queue's options name. @throws {TypeError | RangeError} When an argument is wrong. */
export function queuePolicyHandleOf(
  host: Pick<StoreHost, "onStart">,
  queue: string,
  options: QueueOptions | undefined,
): PolicyHandle {
  assertName("use a queue", "its name", queue);
  return policyHandleOf(host, QUEUES, queue, policyOf(options));
}

/** Returns the member or client, and throws unless it has started and is not being restored. */
export function servingContext(host: Host, action: string): Caller {
  const context = host.running(action);
  if (context.state.partitions.length === 0) {
    throw new Error(`Cannot ${action} as the member must be started first`);
  }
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
  const context = servingContext(host, action);
  const name = taskName(id, options.key);
  const task = { partition: host.partition(placementOf(name)), queue, name };
  const outcome = context.calls.run(
    action,
    options,
    (signal) => context.connect(QUEUES).outcome(task, maxWaitMs, { signal }),
  );
  return delivered(host, context, outcome, options.signal);
}

/**
 * Reads a task. If no key is given, it first looks for a task without a key, and then searches all
 * partitions for the id.
 */
async function findTask(
  host: Host,
  queue: string,
  id: string,
  options: TaskOptions,
): Promise<FoundTask | undefined> {
  const action = "get a task";
  assertOptions(action, options, ["key", "signal"]);
  const { key, signal } = options;
  assertName(action, "'id'", id);
  if (key !== undefined) assertName(action, "'key'", key);
  const context = servingContext(host, action);
  const queues = context.connect(QUEUES);
  const deliver = <T>(result: Promise<T>) => delivered(host, context, result, signal);
  const read = (name: string) =>
    deliver(queues.get(host.partition(placementOf(name)), queue, name, { signal }));
  const exact = await read(taskName(id, key));
  if (exact !== undefined || key !== undefined) return exact;
  const names = await deliver(queues.query<string[]>({ type: "find", queue, id }, { signal }));
  for (const name of names.flat().sort()) {
    const found = await read(name);
    if (found === undefined) continue;
    if ("key" in options && name !== taskName(id, undefined)) throw missingKey(action);
    return found;
  }
  return undefined;
}

function missingKey(action: string): TypeError {
  return new TypeError(
    `Cannot ${action} as 'key' is undefined, and the task has one: pass it, or omit the option to select every key`,
  );
}

/** Creates the handle of a queue. @throws {TypeError} When its name is invalid. */
export function queueClientOf<T, R = unknown>(
  queue: string,
  host: Host,
): QueueClient<T> & QueueControls<R> {
  assertName("use a queue", "its name", queue);

  let engine: Caller;

  function enter(action: string, options: CallOptions, known: readonly string[]): QueueEndpoint {
    if (options !== NO_OPTIONS) assertOptions(action, options, known);
    return (engine = servingContext(host, action)).connect(QUEUES);
  }

  function deliver<T>(result: Promise<T>, { signal }: CallOptions): Promise<T> {
    return delivered(host, engine, result, signal);
  }

  async function setPaused(paused: boolean, options: CallOptions): Promise<void> {
    const action = `${paused ? "pause" : "resume"} a queue`;
    const queues = enter(action, options, CALL_OPTIONS);
    await host.waiting(queues.configure(action, { name: queue, paused }, options));
  }

  async function change(type: "retry" | "remove", id: string, options: TaskOptions) {
    const action = `${type} a task`;
    const queues = enter(action, options, ["key", "signal"]);
    const { key, signal } = options;
    assertName(action, "'id'", id);
    if (key !== undefined) assertName(action, "'key'", key);
    const changed = new Set<string>();
    const send = async (name: string) => {
      const partition = host.partition(placementOf(name));
      const sent = queues.command(partition, { type, queue, name }, { signal });
      if (await deliver(sent, options) === "true") changed.add(name);
    };
    const find = async () =>
      (await host.waiting(queues.query<string[]>({ type: "find", queue, id }, options))).flat();
    if (key !== undefined) await send(taskName(id, key));
    else if ("key" in options) {
      // `failed()` yields this for a task without a key. It must not select those of every key.
      const name = taskName(id, undefined);
      await send(name);
      if (changed.size === 0 && (await find()).some((found) => found !== name)) {
        throw missingKey(action);
      }
    } else await Promise.all((await find()).map(send));
    return changed.size > 0;
  }

  return {
    name: queue,
    async add(value, options = NO_OPTIONS, ...extra: unknown[]) {
      assertNoExtra(ADD, extra, "add(data, options)");
      if (options !== NO_OPTIONS) assertOptions(ADD, options, ADD_OPTIONS);
      const context = servingContext(host, ADD);
      const {
        id = context.components.get(TASK_IDS, () => new TaskIds(context)).next(),
        key,
        signal,
      } = options;
      assertName(ADD, "'id'", id);
      if (key !== undefined) assertName(ADD, "'key'", key);
      const { delayMs, attempts, backoffMs, priority, onDuplicate } = taskSettingsOf(options);
      const command = {
        type: "add",
        queue,
        name: taskName(id, key),
        delayMs,
        attempts,
        backoffMs,
        priority,
        onDuplicate,
        data: encodeData(value, queue),
      } as const;
      const partition = host.partition(placementOf(command.name));
      const added = context.connect(QUEUES).add(
        partition,
        command,
        id,
        key,
        options.id === undefined,
        signal && { signal },
      );
      return await delivered(host, context, added, signal);
    },
    async get(id, options = NO_OPTIONS) {
      return taskInfoOf<T>(await findTask(host, queue, id, options));
    },
    async stats(options = NO_OPTIONS) {
      const queues = enter("count tasks", options, CALL_OPTIONS);
      const parts = await deliver(
        queues.query<TaskCounts>({ type: "stats", queue }, options),
        options,
      );
      const sum = (state: keyof TaskCounts) => parts.reduce((all, part) => all + part[state], 0);
      return Object.freeze({
        waiting: sum("waiting"),
        delayed: sum("delayed"),
        active: sum("active"),
        failed: sum("failed"),
      });
    },
    async *failed(options = NO_OPTIONS) {
      const queues = enter("list failed tasks", options, CALL_OPTIONS);
      const { signal } = options;
      const fetch = (partition: number, cursor: number) =>
        queues.failedPage(queue, partition, cursor, { signal });
      for await (const { tasks } of pages(host.running("read"), fetch, host.waiting)) {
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
      const queues = enter("read a queue's state", options, CALL_OPTIONS);
      return await deliver(queues.isPaused(queue, options), options);
    },
    retry: (id, options = NO_OPTIONS) => change("retry", id, options),
    remove: (id, options = NO_OPTIONS) => change("remove", id, options),
  };
}
