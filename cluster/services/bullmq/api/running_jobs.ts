import type { Link } from "./link.ts";

interface RunningJob {
  readonly token: string;
  readonly precedesShutdown: boolean;
  /** BullMQ does not report every end of a processor, but it then stops renewing the lock. */
  lockedUntilMs: number;
}

/**
 * The jobs of one worker, which prolong its member's standby. Jobs that were claimed during the standby
 * count only once the worker stops, or a worker that is never closed would prolong it forever.
 */
export class RunningJobs {
  /** Whether the worker waits for its jobs in order to close or pause. */
  isStopping: boolean = false;
  readonly #link: () => Link;
  readonly #jobs = new Map<string, RunningJob>();
  #pruneDueMs = 0;
  #unregister: (() => void) | undefined;

  constructor(link: () => Link) {
    this.#link = link;
  }

  add(id: string, token: string, lockMs: number): void {
    const { clock, shutdown } = this.#link();
    if (shutdown === undefined) return;
    this.#unregister ??= shutdown.add("standby", { isRunning: () => this.#prolongsStandby() });
    const nowMs = clock.now(), lockedUntilMs = nowMs + lockMs;
    this.#jobs.set(id, { token, precedesShutdown: !shutdown.hasBegun, lockedUntilMs });
    if (nowMs < this.#pruneDueMs) return;
    this.#pruneDueMs = lockedUntilMs;
    for (const [id, job] of this.#jobs) if (job.lockedUntilMs <= nowMs) this.#jobs.delete(id);
  }

  /** Keeps jobs while their renewal is pending, as a lock outlasts an outage. */
  async renewing<T>(ids: readonly string[], lockMs: number, renewal: Promise<T>): Promise<T> {
    const jobs = ids.flatMap((id) => this.#jobs.get(String(id)) ?? []);
    for (const job of jobs) job.lockedUntilMs = Infinity;
    try {
      return await renewal;
    } finally {
      for (const job of jobs) job.lockedUntilMs = this.#link().clock.now() + lockMs;
    }
  }

  /** The worker may have claimed the job again, with another token. */
  delete(id: string, token: string | undefined): void {
    if (this.#jobs.get(id)?.token === token) this.#jobs.delete(id);
  }

  close(): void {
    this.#unregister?.();
    this.#unregister = () => {};
  }

  #prolongsStandby(): boolean {
    const nowMs = this.#link().clock.now();
    return this.#jobs.values().some(({ precedesShutdown, lockedUntilMs }) =>
      (precedesShutdown || this.isStopping) && nowMs < lockedUntilMs
    );
  }
}
