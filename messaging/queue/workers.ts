import { setMaxListeners } from "node:events";
import type { Report } from "../../jobs/queue/core/commands.ts";
import { queueCountersOf } from "../../jobs/queue/counters.ts";
import { ENDED_CLAIMS, type TaskClaim } from "../../jobs/queue/inherited_claims.ts";
import { createQueueLeader } from "../../jobs/queue/leader.ts";
import { queueLeaderOf } from "../../jobs/queue/method.ts";
import type { WorkerHost } from "../../jobs/queue/worker_host.ts";
import { StoppedError } from "../../kit/stopped_error.ts";
import type { StoreContext } from "../../store/client/member.ts";
import { memberHost } from "./member_host.ts";
import { TaskWorker, type WorkerSettings } from "./worker.ts";

/** The workers of one member, and their part in its shutdown. */
export class Workers {
  readonly #context: StoreContext;
  readonly #workers = new Set<TaskWorker>();
  readonly #stopped = new AbortController();
  readonly #host: WorkerHost;
  /** Also those of closed workers. */
  readonly #unconfirmedReports = new Set<readonly Report[]>();
  #drained: Promise<unknown> | undefined;
  #isDraining = false;
  #cancelRelease: (() => void) | undefined;

  constructor(context: StoreContext) {
    this.#context = context;
    this.#host = memberHost(context, this.#stopped.signal);
    setMaxListeners(0, this.#stopped.signal);
    queueLeaderOf(context, createQueueLeader);
    context.rpc.respond(
      ENDED_CLAIMS,
      ({ session, claims }) => session === context.local.session ? this.#ended(claims) : [],
    );
    context.watchers.subscribe(() => this.#update(), () => {});
    context.shutdownListeners.add((drainTimeoutMs) => this.#drain(drainTimeoutMs));
    context.drains.add(() => this.#drained);
    context.shutdown.add("callbacks", { isRunning: () => this.#isDraining });
    // Calls are aborted before the session is released; watchers are notified only afterwards.
    context.calls.onStop(() => this.#stop());
  }

  /** `undefined`: the member is shutting down. */
  start(settings: WorkerSettings): TaskWorker | undefined {
    const context = this.#context;
    if (this.#stopped.signal.aborted || context.shutdown.hasBegun) return undefined;
    const worker = new TaskWorker(this.#host, settings, {
      counters: queueCountersOf(context).of(settings.queue),
      unconfirmedReports: this.#unconfirmedReports,
    });
    this.#workers.add(worker);
    return worker;
  }

  async close(worker: TaskWorker): Promise<void> {
    await worker.close();
    this.#workers.delete(worker);
  }

  #update(): void {
    // Peers take the tasks as soon as they receive the announcement of an exit.
    const isExiting = this.#host.coverOf(this.#context.local.session) === "exited";
    for (const worker of this.#workers) isExiting ? worker.checkLeases() : worker.update();
  }

  /** The claims that are not awaited, running or being reported. */
  #ended(claims: readonly TaskClaim[]): readonly TaskClaim[] {
    const awaited = new Set<number>();
    const attempts = new Set<string>();
    for (const worker of this.#workers) {
      for (const id of worker.claimIds) awaited.add(id);
      for (const { name, token } of worker.running) attempts.add(`${token} ${name}`);
    }
    for (const reports of this.#unconfirmedReports) {
      for (const [name, token] of reports) attempts.add(`${token} ${name}`);
    }
    return claims.filter(([name, id, token]) =>
      !awaited.has(id) && !attempts.has(`${token} ${name}`)
    );
  }

  /** Tasks that outlast the drain are released early enough for that to commit. */
  #drain(drainTimeoutMs: number): void {
    this.#isDraining = true;
    const { clock, local } = this.#context;
    this.#drained = Promise.all([...this.#workers].map((worker) => worker.drain()))
      .then(() => this.#isDraining = false);
    this.#cancelRelease = clock.setTimer(
      drainTimeoutMs - Math.min(local.leaseMs, drainTimeoutMs / 2),
      () => this.#workers.forEach((worker) => worker.release(new StoppedError("finish a task"))),
    );
  }

  #stop(): void {
    if (this.#stopped.signal.aborted) return;
    this.#stopped.abort();
    this.#cancelRelease?.();
    for (const worker of this.#workers) worker.stop(new StoppedError("finish a task"));
  }
}
