import { setMaxListeners } from "node:events";
import type { Report } from "../core/commands.ts";
import { queueCountersOf } from "../caller/counters.ts";
import { ENDED_CLAIMS, type TaskClaim } from "./inherited_claims.ts";
import { queueLeaderOf } from "./leader.ts";
import type { WorkerHost } from "../worker/worker_host.ts";
import { StoppedError } from "../../../../kit/stopped_error.ts";
import type { StoreContext } from "../../../store/caller/member.ts";
import { memberHost } from "./member_host.ts";
import { TaskWorker, type WorkerLimits } from "../worker/worker.ts";
import type { Endpoint } from "../../../coordination/engine.ts";
import type { TaskRunner } from "../worker/task_runner.ts";

export const WORKERS: Endpoint<Workers> = {
  name: "workers",
  methods: {
    run: "essential",
    close: "notification",
    release: "notification",
    holdSlots: "notification",
  },
};

/** The workers of one member, and their part in its shutdown. */
export class Workers {
  readonly #context: StoreContext;
  /** By the ids that the application side has chosen. */
  readonly #workers = new Map<number, TaskWorker>();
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
    queueLeaderOf(context);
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

  /** Runs a worker until it has closed. A member that is shutting down starts none. */
  async run(id: number, settings: WorkerLimits, runner: TaskRunner): Promise<void> {
    const context = this.#context;
    if (this.#stopped.signal.aborted || context.shutdown.hasBegun) return;
    const worker = new TaskWorker(this.#host, settings, runner, {
      counters: queueCountersOf(context).of(settings.queue),
      unconfirmedReports: this.#unconfirmedReports,
    });
    this.#workers.set(id, worker);
    await worker.closed;
    this.#workers.delete(id);
  }

  close(id: number): void {
    void this.#workers.get(id)?.close();
  }

  release(id: number, reason: Error): void {
    this.#workers.get(id)?.release(reason);
  }

  holdSlots(id: number, change: number): void {
    this.#workers.get(id)?.holdSlots(change);
  }

  #update(): void {
    // Peers take the tasks as soon as they receive the announcement of an exit.
    const isExiting = this.#host.coverOf(this.#context.local.session) === "exited";
    for (const worker of this.#workers.values()) isExiting ? worker.checkLeases() : worker.update();
  }

  /** The claims that are not awaited, running or being reported. */
  #ended(claims: readonly TaskClaim[]): readonly TaskClaim[] {
    const awaited = new Set<number>();
    const attempts = new Set<string>();
    for (const worker of this.#workers.values()) {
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
    const { clock, local, shutdown } = this.#context;
    this.#drained = Promise.all(this.#workers.values().map((worker) => worker.drain()))
      .then(() => this.#isDraining = false);
    const dueMs = clock.now() + drainTimeoutMs - Math.min(local.leaseMs, drainTimeoutMs / 2);
    const release = () =>
      this.#workers.forEach((worker) => worker.release(new StoppedError("finish a task")));
    shutdown.add("standby", {
      stop: () => this.#cancelRelease = clock.setTimer(Math.max(0, dueMs - clock.now()), release),
      isRunning: () => this.#isDraining,
    });
  }

  #stop(): void {
    if (this.#stopped.signal.aborted) return;
    this.#stopped.abort();
    this.#cancelRelease?.();
    for (const worker of this.#workers.values()) worker.stop(new StoppedError("finish a task"));
  }
}
