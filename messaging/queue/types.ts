import type { QueueClient, QueueControls } from "../../jobs/queue/types.ts";
import type { CallOptions } from "../../kit/calls.ts";

/** One attempt of a task. */
export interface Task<T> {
  /** As `add` returned it. */
  readonly id: string;
  /** As given to `add`. */
  readonly key: string | undefined;
  /** As given to `add`. Each attempt gets its own copy, which it may change. */
  readonly data: T;
  /** From 1. */
  readonly attempt: number;
  /** Fencing token: larger than that of every earlier attempt of this task, and of its key. */
  readonly token: number;
  /**
   * Aborts on a timeout, when the worker cannot confirm its claim, and when a shutdown cannot wait any longer.
   * From then on the handler's result does not count, and another attempt may start.
   */
  readonly signal: AbortSignal;
}

/** Runs a task. It has succeeded when this returns or resolves, and failed when it throws or rejects. */
export type TaskHandler<T, R = unknown> = (task: Task<T>) => R | PromiseLike<R>;

/** Options of {@link Queue.work}. */
export interface WorkOptions {
  /** How many tasks this worker runs at once: 1 to 10,000. @default {1} */
  readonly concurrency?: number | undefined;
  /** An attempt that takes longer fails with a `TimeoutError`, and its signal aborts. @default {Infinity} */
  readonly timeoutMs?: number | undefined;
  /**
   * How long this worker keeps its tasks while it is silent, because its event loop is blocked, its
   * host is lost or the cluster is unavailable: 100 ms or more. Then their attempts fail. Needs
   * protocol level 3, and on a member level 4 to outlast an outage.
   *
   * @default {30000}
   */
  readonly stalledAfterMs?: number | undefined;
}

/** Takes tasks until it, its member or its client is closed. */
export interface QueueWorker extends AsyncDisposable {
  /**
   * Takes no more tasks, and resolves when the running ones have ended. Awaiting it in a handler
   * therefore never ends. When `signal` aborts, so do they, and their attempts do not count. Never rejects.
   */
  close(options?: CallOptions): Promise<void>;
}

/** A durable queue of tasks. Each runs at least once. */
export interface Queue<T, R = unknown> extends QueueClient<T>, QueueControls<R> {
  /**
   * Starts a worker on this member. It may be called before the member has started.
   *
   * @throws {TypeError | RangeError} When an argument is wrong, or the member has 1,000 workers.
   * @throws {StoppedError} After the member's `close()`.
   */
  work(handler: TaskHandler<T, R>, options?: WorkOptions): QueueWorker;
}
