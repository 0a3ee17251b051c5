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
