/**
 * The application's work that a shutdown waits for. It stops in stages, so that each stage can still
 * use all that the later ones provide.
 *
 * @module
 */

/**
 * In order: tasks, jobs and hooks; the locks that are held when those have ended; the running
 * handlers of objects; their `stop()`; the locks that were taken meanwhile. Streamed HTTP responses
 * are outside this order: they stop when the application's server does.
 */
export type ShutdownStage =
  | "callbacks"
  | "locks"
  | "handlers"
  | "objects"
  | "lastLocks"
  | "responses";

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
  readonly #work: (StageWork & { readonly stage: ShutdownStage })[] = [];
  readonly #stopped = new Set<ShutdownStage>();

  /** A module may be first used by work that is draining, so its stage may have begun. */
  add(stage: ShutdownStage, work: StageWork): void {
    this.#work.push({ ...work, stage });
    if (this.#stopped.has(stage)) work.stop?.();
  }

  stop(stage: ShutdownStage): void {
    this.#stopped.add(stage);
    for (const work of this.#work.filter((one) => one.stage === stage)) work.stop?.();
  }

  isRunning(stage: ShutdownStage): boolean {
    return this.#work.some((work) => work.stage === stage && work.isRunning?.());
  }
}
