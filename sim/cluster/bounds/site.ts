import { Channels } from "../../../cluster/services/bullmq/api/connection.ts";
import { queue } from "../../../cluster/services/messaging.ts";
import { linkThrough } from "../bullmq/client.ts";
import type { Clients } from "../clients/clients.ts";
import { type Process, sleep } from "../process.ts";
import type { Workload } from "../scenario.ts";
import type { ClusterWorld } from "../world.ts";
import { Application } from "./holders.ts";
import type { Invariants } from "./invariants.ts";
import { JobQueue } from "./job_queue.ts";
import { nestedJsonBytes, type Script, SCRIPTS, textOf } from "./texts.ts";

/** The native queue whose tasks all fail, with errors on both sides of the length at which they are cut. */
export const DOOMED = "doomed";
const MAX_TASK_ERROR_BYTES = 100_000;

/** The applications on all members, and a client of BullMQ. */
export class Site implements Workload {
  readonly world: ClusterWorld;
  readonly invariants: Invariants;
  readonly #applications = new WeakMap<Process, Application>();
  readonly #started = new WeakSet<Process>();
  readonly #channels: Channels;

  constructor(clients: Clients, invariants: Invariants) {
    this.world = clients.world;
    this.invariants = invariants;
    const link = linkThrough(clients.start());
    this.#channels = new Channels(() => link);
  }

  /** The members that have started, and are not closing. */
  get members(): Process[] {
    return [...this.world.living.values()].filter((one) => this.#started.has(one) && !one.closing);
  }

  attach(process: Process): void {
    this.#applications.set(process, new Application(process));
    queue(process.cluster, DOOMED).work(async () => {
      await sleep(process, 20 * this.world.random());
      throw new Error(this.text("error", this.world.random() ** 6 * MAX_TASK_ERROR_BYTES));
    }, { concurrency: 4 });
  }

  run(process: Process): void {
    if (process.closing || this.world.living.get(process.addr) !== process) return;
    this.#started.add(process);
  }

  /** The application on a member, by default on a random one. */
  application(process: Process = this.pick(this.members)): Application {
    return this.#applications.get(process)!;
  }

  jobQueue(name: string): JobQueue {
    return new JobQueue(this.world, this.#channels, name);
  }

  pick<T>(items: readonly T[]): T {
    return items[this.world.int(items.length)]!;
  }

  /** A string that no module stores in more than `bytes`. */
  text(label: string, bytes: number, script: Script = this.pick(SCRIPTS)): string {
    return textOf(label, script, bytes, nestedJsonBytes);
  }

  sleep(ms: number): Promise<void> {
    const { time } = this.world;
    return new Promise((resolve) => void time.at(time.nowMs + ms, resolve));
  }

  /** Waits until `pending` describes nothing. @throws {Error} Its description after the timeout. */
  async until(
    timeoutMs: number,
    pending: () => Promise<string | false | undefined> | string | false | undefined,
  ): Promise<void> {
    for (const untilMs = this.world.time.nowMs + timeoutMs;; await this.sleep(200)) {
      const what = await pending();
      if (!what) return;
      if (this.world.time.nowMs > untilMs) throw new Error(`${what} after ${timeoutMs} ms`);
    }
  }
}
