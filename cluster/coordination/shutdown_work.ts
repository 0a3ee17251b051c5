/**
 * The application's work that a shutdown waits for. It stops in stages, so that each stage can still
 * use all that the later ones provide.
 *
 * @module
 */

/**
 * In order: tasks, jobs and hooks; the wait for a moment without running handlers of objects; the
 * locks that are held then; the handlers that still run; the objects' `stop()`; the locks that were
 * taken meanwhile. Streamed HTTP responses are outside this order: they stop when the application's
 * server does. So are the close frames of WebSockets, which are awaited before that server stops.
 *
 * The work of `standby` prolongs a standby, and `close()` does not wait for it. That stage stops as
 * soon as the shutdown has a deadline.
 */
export type ShutdownStage =
  | "standby"
  | "callbacks"
  | "quiet"
  | "locks"
  | "handlers"
  | "objects"
  | "lastLocks"
  | "responses"
  | "closeFrames";

/** One module's work in one stage. */
export interface StageWork {
  /** Called once, when the stage begins. */
  readonly stop?: () => void;
  readonly isRunning?: () => boolean;
}

/** The work of one member, by stage. */
export class ShutdownWork {
  /** True from `close()` or a signal on. */
  hasBegun: boolean = false;
  /** The end of `drainTimeoutMs`, counted from the first signal or `close()`. */
  deadlineMs: number = Infinity;
  readonly #work = new Set<StageWork & { readonly stage: ShutdownStage }>();
  readonly #stopped = new Set<ShutdownStage>();

  /**
   * A module may be first used by work that is draining, so its stage may have begun.
   *
   * @returns A function that removes the work.
   */
  add(stage: ShutdownStage, work: StageWork): () => void {
    const entry = { ...work, stage };
    this.#work.add(entry);
    if (this.#stopped.has(stage)) work.stop?.();
    return () => void this.#work.delete(entry);
  }

  /** Sets {@link deadlineMs}, unless it is earlier already. */
  endBy(deadlineMs: number): void {
    this.deadlineMs = Math.min(this.deadlineMs, deadlineMs);
  }

  stop(stage: ShutdownStage): void {
    if (this.#stopped.has(stage)) return;
    this.#stopped.add(stage);
    for (const work of [...this.#work].filter((one) => one.stage === stage)) work.stop?.();
  }

  isRunning(stage: ShutdownStage): boolean {
    return this.#work.values().some((work) => work.stage === stage && work.isRunning?.());
  }
}
