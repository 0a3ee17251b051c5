/**
 * The engine's side of locks, jobs and singletons. The application side chooses the ids.
 *
 * @module
 */
import type { Endpoint } from "../../../coordination/engine.ts";
import type { Held } from "../../../coordination/leaderships.ts";
import type { CallOptions } from "../../../../kit/calls.ts";
import { untilAborted } from "../../../../kit/scheduling/clock_waits.ts";
import type { DataContext } from "../../../store/partition_data.ts";
import type { Declaration } from "../core/declarations.ts";
import { type HeldLock, type JobService, jobServiceOf } from "./job_service.ts";
import type { LeaderRequest } from "../messages.ts";
import type { Work } from "./runner.ts";

export const JOB_CALLS: Endpoint<JobEndpoint> = {
  name: "jobs",
  methods: {
    lock: "request",
    unlock: "notification",
    declare: "essential",
    requestLeader: "request",
  },
};

/** Serves the application's calls for locks, jobs and singletons. */
export class JobEndpoint {
  readonly #service: JobService;
  readonly #locks = new Map<number, HeldLock>();

  constructor(context: DataContext) {
    this.#service = jobServiceOf(context);
  }

  /** See {@link JobService.lock}. */
  async lock(
    id: number,
    partition: number,
    name: string,
    ifAvailable: boolean,
    { signal }: { readonly signal: AbortSignal | undefined },
  ): Promise<Held | undefined> {
    const lock = await this.#service.lock(partition, name, signal, ifAvailable);
    if (lock !== undefined) this.#locks.set(id, lock);
    return lock?.held;
  }

  unlock(id: number): void {
    this.#locks.get(id)?.release();
    this.#locks.delete(id);
  }

  /** Declares a job or singleton until `signal` aborts. */
  async declare(
    partition: number,
    declaration: Declaration,
    run: Work["run"],
    { signal, timeoutMs }: Required<CallOptions> & Pick<Work, "timeoutMs">,
  ): Promise<void> {
    if (signal.aborted) return;
    signal.addEventListener(
      "abort",
      this.#service.declare(partition, declaration, { run, timeoutMs }),
    );
    await untilAborted(signal);
  }

  /** See {@link JobService.requestLeader}. */
  requestLeader<T>(
    partition: number,
    request: LeaderRequest,
    options: { readonly timeoutMs: number; readonly signal: AbortSignal },
  ): Promise<T | null> {
    return this.#service.requestLeader(partition, request, options);
  }
}
