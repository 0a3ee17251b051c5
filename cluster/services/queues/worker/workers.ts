import { setMaxListeners } from "node:events";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import type { Report } from "../core/commands.ts";
import { Isolation } from "../core/isolation.ts";
import type { TaskRunner } from "./task_runner.ts";
import { TaskWorker, type WorkerLimits } from "./worker.ts";
import type { LeaderLink, WorkerProcess } from "./worker_host.ts";

/** Returns the link of a new worker, or `undefined` if the process is shutting down and starts none. */
export type LinkFactory = (limits: WorkerLimits) => LeaderLink | undefined;

/** Hosts the workers of one member or client. It implements the endpoint `WORKERS` for both. */
export class Workers {
  /** The workers that have not finished closing, by the ids that their handles have chosen. */
  readonly all: Map<number, TaskWorker> = new Map();
  readonly unconfirmedReports: Set<readonly Report[]> = new Set();
  readonly #process: WorkerProcess;
  readonly #linkOf: LinkFactory;
  readonly #isolation = new Isolation();
  readonly #stopped = new AbortController();

  constructor(process: WorkerProcess, linkOf: LinkFactory) {
    this.#process = process;
    this.#linkOf = linkOf;
    setMaxListeners(0, this.#stopped.signal);
  }

  /** Runs a worker, and resolves once it has closed. */
  async run(id: number, limits: WorkerLimits, runner: TaskRunner): Promise<void> {
    const { clock, wallMs, defer, logger, application, pacer } = this.#process;
    const link = this.#linkOf(limits);
    if (link === undefined || this.#stopped.signal.aborted) return;
    const host = {
      clock,
      wallMs,
      defer,
      logger,
      application,
      pacer,
      link,
      fail: link.fail,
      stopped: this.#stopped.signal,
      isolation: this.#isolation,
      unconfirmedReports: this.unconfirmedReports,
    };
    const worker = new TaskWorker(host, limits, runner);
    this.all.set(id, worker);
    await worker.closed;
    this.all.delete(id);
  }

  close(id: number): void {
    void this.all.get(id)?.close();
  }

  release(id: number, reason: Error): void {
    this.all.get(id)?.release(reason);
  }

  holdSlots(id: number, change: number): void {
    this.all.get(id)?.holdSlots(change);
  }

  /** Closes all workers for a shutdown, and resolves once their tasks have ended and are reported. */
  drain(): Promise<unknown> {
    return Promise.all(this.all.values().map((worker) => worker.drain()));
  }

  /** Aborts all running tasks, and returns them to their queues. @returns The names of those queues. */
  releaseAll(): readonly string[] {
    const queues = new Set<string>();
    for (const worker of this.all.values()) {
      if ([...worker.running].length > 0) queues.add(worker.queue);
      worker.release(new StoppedError("finish a task"));
    }
    return [...queues];
  }

  /** Ends all workers and their retries, once nothing more can be sent. */
  stop(): void {
    if (this.#stopped.signal.aborted) return;
    this.#stopped.abort();
    for (const worker of this.all.values()) worker.stop(new StoppedError("finish a task"));
  }
}
