import type { TaskHandler } from "../worker/task_handler.ts";
import type { QueueClient, QueueControls } from "../caller/types.ts";
import type { CallOptions } from "../../../../kit/calls.ts";

export type { Task, TaskHandler } from "../worker/task_handler.ts";

/** Options of {@link Queue.work}. */
export interface WorkOptions {
  /** How many tasks this worker runs at once: 1 to 10,000. @default {1} */
  readonly concurrency?: number | undefined;
  /** An attempt that takes longer fails with a `TimeoutError`, and its signal aborts. @default {Infinity} */
  readonly timeoutMs?: number | undefined;
  /**
   * How long this worker keeps its tasks while it is silent, because its event loop is blocked, its
   * host is lost or the cluster is unavailable: 100 ms or more. Then their attempts fail.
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
