/**
 * The public types of a queue, apart from its workers.
 *
 * @module
 */
import type { CallOptions } from "../../../../kit/calls.ts";

/**
 * The policy of a queue in the whole cluster. Naming any option replaces the whole policy, and naming
 * none leaves it as it is.
 */
export interface QueueOptions {
  /** Limits for each `key`, over all workers. Tasks without a key have none. */
  readonly perKey?: KeyLimits | undefined;
  /** How long `result` can read what a handler returned. 0 keeps no results. @default {0} */
  readonly keepResultMs?: number | undefined;
  /** How long a task is kept after its last attempt has failed. @default {Infinity} */
  readonly keepFailedMs?: number | undefined;
  /** The most bytes of this queue's tasks and results on each member. Beyond it, `add` fails with `full`. @default {Infinity} */
  readonly maxBytes?: number | undefined;
}

/** The limits of each key of a queue. A key at a limit occupies no worker, and its tasks use up no attempts. */
export interface KeyLimits {
  /** How many tasks of one key run at once: an integer, or `Infinity`. @default {1} */
  readonly concurrency?: number | undefined;
  /** At most `limit` attempts of one key are claimed in any `windowMs`. @default {no limit} */
  readonly rate?: { readonly limit: number; readonly windowMs: number } | undefined;
  /**
   * Whether the tasks of one key start in the order of their adds. With `false` the limits still hold,
   * due tasks start by priority and then oldest first, and a delayed one blocks no other.
   *
   * @example Limit a whole queue
   * ```ts
   * import { Cluster, memory } from "@ck/cluster";
   * import { queue } from "@ck/cluster/messaging";
   *
   * await using cluster = await Cluster.join({ coordination: memory() });
   * const mail = queue(cluster, "mail", { perKey: { ordered: false, concurrency: 10 } });
   * await mail.add("reminder", { key: "all", delayMs: 86_400_000 });
   * await mail.add("password reset", { key: "all" }); // does not wait for the reminder
   * ```
   *
   * @default {true}
   */
  readonly ordered?: boolean | undefined;
}

/** Options of `add`. */
export interface AddOptions extends CallOptions {
  /** 1 to 200 characters. While a task with this id and `key` exists, also as failed, `onDuplicate` applies. @default {a unique id} */
  readonly id?: string | undefined;
  /** 1 to 200 characters. By default, tasks of one key run one at a time, in the order in which they were added. */
  readonly key?: string | undefined;
  /** The task does not run earlier, by the clock of its partition's leader. A negative value means now. @default {0} */
  readonly delayMs?: number | undefined;
  /** How often it may run before it is kept as failed: 1 to 1,000,000. Above 1, a crash that another task may have caused does not use the last one. @default {5} */
  readonly attempts?: number | undefined;
  /** The delay before the second attempt. It doubles after each failure up to an hour, less a jitter of up to half. @default {1000} */
  readonly backoffMs?: number | undefined;
  /** An integer; higher runs first. It is exact within a partition, and reorders the tasks of a key only with `ordered: false`. @default {0} */
  readonly priority?: number | undefined;
  /**
   * The effect if the task exists. `ignore` does nothing, and `error` rejects with `duplicate`. `replace` gives
   * it this data, these options and all its attempts; an active task runs once more afterwards.
   *
   * @default {"ignore"}
   */
  readonly onDuplicate?: "ignore" | "error" | "replace" | undefined;
}

/** Options of `result`. */
export interface ResultOptions extends CallOptions {
  /** Required for a task that was added with a key. */
  readonly key?: string | undefined;
}

/** Options of `get`, `retry` and `remove`. */
export interface TaskOptions extends CallOptions {
  /** Selects the task with this key. Without it, all partitions are searched for tasks with the id. */
  readonly key?: string | undefined;
}

/** The number of tasks in each state. */
export interface QueueStats {
  /** Ready to run, or held by a pause, or by the order or a limit of their key. */
  readonly waiting: number;
  /** Added with `delayMs`, or between two attempts. */
  readonly delayed: number;
  /** Claimed by a worker. */
  readonly active: number;
  /** Out of attempts, or failed by an `UnrecoverableError`. */
  readonly failed: number;
}

/** What a handler threw, as plain data of at most 16,384 characters. */
export interface TaskFailure {
  /** The name of the error, or `Error`. */
  readonly name: string;
  /** Its message. */
  readonly message: string;
  /** Its stack trace in the worker. */
  readonly stack?: string;
  /** Its plain fields, such as `code` and `status`. Errors in `cause`, `errors` and other fields are {@link TaskFailure}s too. */
  readonly [field: string]: unknown;
}

/** A task that is in its queue, as `get` found it. */
export interface StoredTask<T> {
  /** As `add` returned it. */
  readonly id: string;
  /** As given to `add`. */
  readonly key: string | undefined;
  /** The state in which {@link QueueStats} counts it. */
  readonly state: keyof QueueStats;
  /** As given to `add`. */
  readonly data: T;
  /** How many attempts count so far, including a running one. */
  readonly attempts: number;
  /** The option `attempts` of its `add`. */
  readonly maxAttempts: number;
  /** When it was added or last replaced, by the clock of its partition's leader. */
  readonly addedAt: Date;
  /** In the state `failed`: as in {@link FailedTask}. */
  readonly error?: string;
  /** In the state `failed`: as in {@link FailedTask}. */
  readonly failure?: TaskFailure;
}

/** The result of `get`. A task that has succeeded is `done` while its result is kept, and has only its id and key. */
export type TaskInfo<T> =
  | StoredTask<T>
  | Pick<StoredTask<T>, "id" | "key">
    & { readonly state: "done" }
    & { readonly [Field in Exclude<keyof StoredTask<T>, "id" | "key" | "state">]?: undefined };

/** A task that has used up its attempts, or whose handler threw an `UnrecoverableError`. */
export interface FailedTask<T> {
  /** As `add` returned it. */
  readonly id: string;
  /** As given to `add`. */
  readonly key: string | undefined;
  /** As given to `add`. */
  readonly data: T;
  /** The name and message of the last error, cut to 1,000 characters. */
  readonly error: string;
  /** The last error. It has only a name and a message after a crash, or if the queue or a member was full. */
  readonly failure: TaskFailure;
  /** How often it ran. */
  readonly attempts: number;
  /** When the last attempt ended. */
  readonly failedAt: Date;
}

/**
 * The methods of a queue that need no worker. All reject with a `TypeError` or `RangeError` for a
 * wrong argument, and with the `ClusterError`s of a store, such as `noMajority`.
 */
export interface QueueClient<T> {
  /** The name of the queue. */
  readonly name: string;
  /**
   * Adds a task, and resolves to its id once that is committed.
   *
   * @param data It may be absent. It follows the rules of a store's values: one whose content would be lost causes a `TypeError`.
   * @throws {ClusterError} `tooLarge` above 1 MiB as JSON; `full`; `overloaded`; `duplicate`.
   */
  add(data: T, options?: AddOptions): Promise<string>;
  /**
   * Reads a task's committed state without waiting for its end. Resolves to `undefined` if there is
   * no such task, or if it has succeeded and no result is kept. Without `key`, it prefers the task
   * that has none, and then that with the lowest key; a `done` task is found only with its key.
   *
   * @example Usage
   * ```ts
   * import { Cluster, memory } from "@ck/cluster";
   * import { queue } from "@ck/cluster/messaging";
   * import { assertEquals } from "@std/assert";
   *
   * await using cluster = await Cluster.join({ coordination: memory() });
   * const mail = queue<string>(cluster, "mail");
   * const task = await mail.get(await mail.add("reminder", { delayMs: 60_000 }));
   * assertEquals([task?.state, task?.data, task?.attempts], ["delayed", "reminder", 0]);
   * assertEquals(await mail.get("other"), undefined);
   * ```
   */
  get(id: string, options?: TaskOptions): Promise<TaskInfo<T> | undefined>;
  /** Counts the tasks in the whole cluster. Each partition is counted at some moment during the call. */
  stats(options?: CallOptions): Promise<QueueStats>;
  /** Yields each task that is failed throughout the call once, in no order. */
  failed(options?: CallOptions): AsyncIterableIterator<FailedTask<T>>;
  /** Gives a failed task all its attempts again, after the other tasks of its key. Resolves to whether there was one. */
  retry(id: string, options?: TaskOptions): Promise<boolean>;
  /** Deletes a task, unless it is active. Resolves to whether it did. */
  remove(id: string, options?: TaskOptions): Promise<boolean>;
}

/** The results and the pause of a queue. They reject as the methods of {@link QueueClient} do. */
export interface QueueControls<R> {
  /**
   * Waits until a task has ended, and resolves to what its handler returned, encoded as data is.
   * It waits through outages and deploys, so pass a `signal` to limit it.
   *
   * @example Usage
   * ```ts
   * import { Cluster, memory } from "@ck/cluster";
   * import { queue } from "@ck/cluster/messaging";
   * import { assertEquals } from "@std/assert";
   *
   * await using cluster = await Cluster.join({ coordination: memory() });
   * const squares = queue<number, number>(cluster, "squares", { keepResultMs: 60_000 });
   * await using _worker = squares.work(({ data }) => data * data);
   * assertEquals(await squares.result(await squares.add(7)), 49);
   * ```
   *
   * @throws The task's last error, once it has used up its attempts.
   * @throws {ClusterError} `resultsNotKept` without `keepResultMs`; `unknownTask` if the task does not exist
   * or is no longer kept; `resultNotStored` if it succeeded, but its result could not be stored.
   */
  result(id: string, options?: ResultOptions): Promise<R>;
  /** Once this resolves, no worker can claim a task until `resume`. Claimed tasks run on, and `add` still works. */
  pause(options?: CallOptions): Promise<void>;
  /** Ends a pause, if there is one. */
  resume(options?: CallOptions): Promise<void>;
  /** Whether the queue is paused. It costs a commit in the control plane. */
  isPaused(options?: CallOptions): Promise<boolean>;
}
