/**
 * The public types of a queue, apart from its workers.
 *
 * @module
 */
import type { CallOptions } from "../../kit/calls.ts";

/** Options of `add`. */
export interface AddOptions extends CallOptions {
  /** 1 to 200 characters. While a task with this id and `key` exists, also as failed, the call does nothing. @default {a unique id} */
  readonly id?: string | undefined;
  /** 1 to 200 characters. Tasks of one key run one at a time, in the order in which they were added. */
  readonly key?: string | undefined;
  /** The task does not run earlier, by the clock of its partition's leader. @default {0} */
  readonly delayMs?: number | undefined;
  /** How often it may run before it is kept as failed: 1 to 1,000,000. @default {5} */
  readonly attempts?: number | undefined;
  /** The delay before the second attempt. It doubles after each failure up to an hour, less a jitter of up to half. @default {1000} */
  readonly backoffMs?: number | undefined;
}

/** Options of `retry` and `remove`. */
export interface TaskOptions extends CallOptions {
  /** Selects the task with this key. Without it, all partitions are searched for tasks with the id. */
  readonly key?: string | undefined;
}

/** The number of tasks in each state. */
export interface QueueStats {
  /** Ready to run, or behind an earlier task of their key. */
  readonly waiting: number;
  /** Added with `delayMs`, or between two attempts. */
  readonly delayed: number;
  /** Claimed by a worker. */
  readonly active: number;
  /** Out of attempts. */
  readonly failed: number;
}

/** A task that has used up its attempts. */
export interface FailedTask<T> {
  /** As `add` returned it. */
  readonly id: string;
  /** As given to `add`. */
  readonly key: string | undefined;
  /** As given to `add`. */
  readonly data: T;
  /** The name and message of the last error, cut to 1,000 characters. */
  readonly error: string;
  /** How often it ran. */
  readonly attempts: number;
  /** When the last attempt ended. */
  readonly failedAt: Date;
}

/**
 * The methods of a queue that need no worker. All reject with a `TypeError` or `RangeError` for a
 * wrong argument, and with the `ClusterError`s of a store, such as `noMajority` or `upgradePending`.
 */
export interface QueueClient<T> {
  /** The name of the queue. */
  readonly name: string;
  /**
   * Adds a task, and resolves to its id once that is committed.
   *
   * @param data Any value that a store accepts.
   * @throws {ClusterError} `tooLarge` above 1 MiB as JSON; `full`; `overloaded`.
   */
  add(data: T, options?: AddOptions): Promise<string>;
  /** Counts the tasks in the whole cluster. Each partition is counted at some moment during the call. */
  stats(options?: CallOptions): Promise<QueueStats>;
  /** Yields each task that is failed throughout the call once, in no order. */
  failed(options?: CallOptions): AsyncIterableIterator<FailedTask<T>>;
  /** Gives a failed task all its attempts again, after the other tasks of its key. Resolves to whether there was one. */
  retry(id: string, options?: TaskOptions): Promise<boolean>;
  /** Deletes a task, unless it is active. Resolves to whether it did. */
  remove(id: string, options?: TaskOptions): Promise<boolean>;
}
