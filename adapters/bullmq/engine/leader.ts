/**
 * Drives BullMQ's queues in one partition for one leadership: it loads their indexes, evaluates
 * batches as the store's procedure, and wakes those who wait.
 *
 * @module
 */
import { loadsOf } from "../../../jobs/engine/loads.ts";
import { pauseAtMost } from "../../../kit/scheduling/clock_waits.ts";
import type { StoreContext } from "../../../store/client/member.ts";
import { BULLMQ, BULLMQ_NAMESPACE } from "../../../store/core/keys.ts";
import type { Operation } from "../../../store/core/operation.ts";
import type { Procedure } from "../../../store/core/procedure.ts";
import type { PartitionLeader } from "../../../store/server/partition_leader.ts";
import { BullmqPartition } from "../core/partition.ts";
import type { Queue } from "../core/queue.ts";
import { JOB_STATES } from "../core/records.ts";
import { LockClock } from "./lock_clock.ts";
import type { BullmqQueueStatus } from "../../../kit/pure/bullmq_status.ts";
import type { Wait, Wakeup } from "./method.ts";
import { Waiters } from "./waiters.ts";

const RETRY_MS = 50;

interface Loaded {
  readonly lockClock: LockClock;
  readonly waiters: Waiters;
}

/** See the module. */
export class BullmqLeader {
  readonly store: PartitionLeader;
  readonly #context: StoreContext;
  readonly #core: BullmqPartition;
  readonly #closed = new AbortController();
  #loaded: Loaded | undefined;

  constructor(context: StoreContext, partition: number, store: PartitionLeader) {
    this.store = store;
    this.#context = context;
    this.#core = new BullmqPartition((key) => store.core.tail.get(key).text);
    this.#load(partition).catch((error) =>
      context.logger.error("BullMQ's jobs could not be loaded", { partition, error })
    );
  }

  get queues(): BullmqQueueStatus[] {
    if (this.#loaded === undefined || !this.#isCurrent()) return [];
    const workers = this.#core.listeners.countWorkers(this.#loaded.lockClock.nowMs);
    return [...this.#core.indexes.keys()].map((name) => {
      const queue = this.#view(name);
      const counts = Object.fromEntries(JOB_STATES.map((state) => [state, queue.list(state).size]));
      return {
        name,
        counts: counts as BullmqQueueStatus["counts"],
        isPaused: queue.meta.paused !== undefined,
        workers: workers.get(name) ?? 0,
      };
    });
  }

  /** Events are revealed only once they are committed. A claim goes through the log anyway. */
  async wait(wait: Wait): Promise<Wakeup | false> {
    if (this.#loaded === undefined || !this.#isCurrent()) return false;
    const wakeup = await this.#loaded.waiters.wait(wait);
    return this.#isCurrent() && (!Array.isArray(wakeup) || await this.store.settled()) && wakeup;
  }

  close(): void {
    this.#closed.abort();
    this.#loaded?.waiters.close();
  }

  readonly #isCurrent = (): boolean => !this.store.core.isClosed && !this.#closed.signal.aborted;

  /** Until this ends the partition refuses batches, so its committed entries show the end of its log. */
  async #load(partition: number): Promise<void> {
    const { store } = this;
    const { clock, data } = this.#context;
    while (await data.lead(partition, store.epoch) !== store) {
      if (!this.#isCurrent()) return;
      await pauseAtMost(clock, RETRY_MS, this.#closed.signal);
    }
    await loadsOf(this.#context).run(this.#core.load(store.replica.entries), this.#isCurrent);
    if (!this.#isCurrent()) return;
    const waiters = new Waiters(clock, (name) => this.#view(name));
    this.#loaded = { lockClock: new LockClock(clock), waiters };
    store.core.executor.procedures.set(BULLMQ_NAMESPACE, this.#procedureOf(this.#loaded));
  }

  #procedureOf({ lockClock, waiters }: Loaded): Procedure {
    const onError = (error: unknown) =>
      this.#context.logger.error("a command of BullMQ failed in its leader", { error });
    const step = ({ type, text }: Operation, wallMs: number, isFull: boolean) => {
      const now = { wallMs: Math.floor(wallMs), lockMs: lockClock.nowMs, isFull };
      return this.#core.step(text ?? "", now, type === "call", onError);
    };
    // The executor asks for the response right after the call. At any other time it is a retry's.
    let response: string | undefined;
    return {
      call: (operation, { wallMs }, isFull) => {
        lockClock.admit(operation.request![0]);
        const done = step(operation, wallMs, isFull);
        response = done.response;
        lockClock.observe(() => this.store.settled());
        waiters.changed(done.queues);
        return { writes: done.writes, result: done.storedResponse };
      },
      refused: ({ request }) => lockClock.refuse(request![0]),
      respond(_, storedResponse) {
        const first = response;
        response = undefined;
        return first ?? storedResponse;
      },
      query: (operation, { wallMs }) => step(operation, wallMs, false).response,
      // The core refuses single commands, so that a batch with an add still completes its jobs.
      grows: () => false,
      budgetKeyOf: () => BULLMQ,
    };
  }

  #view(name: string): Queue {
    return this.#core.view(name, {
      wallMs: Math.floor(this.#context.wallMs()),
      lockMs: this.#loaded!.lockClock.nowMs,
      isFull: this.store.isFull(BULLMQ),
    });
  }
}
