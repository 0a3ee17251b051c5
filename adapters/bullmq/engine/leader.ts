/**
 * Drives BullMQ's queues in one partition for one leadership: it loads their indexes, evaluates
 * batches as the store's procedure, and wakes those who wait.
 *
 * @module
 */
import { loadsOf, startLoad } from "../../../jobs/engine/loads.ts";
import { trimOldest } from "../../../kit/pure/trim_oldest.ts";
import { pauseAtMost } from "../../../kit/scheduling/clock_waits.ts";
import type { StoreContext } from "../../../store/client/member.ts";
import { BULLMQ, BULLMQ_NAMESPACE } from "../../../store/core/keys.ts";
import { type Operation, operation } from "../../../store/core/operation.ts";
import type { Procedure } from "../../../store/core/procedure.ts";
import type { PartitionLeader } from "../../../store/server/partition_leader.ts";
import { addsJobs, BullmqPartition, type Step } from "../core/partition.ts";
import type { Queue } from "../core/queue.ts";
import { JOB_STATES } from "../core/records.ts";
import type { Moment } from "../core/transaction.ts";
import { LockClock } from "./lock_clock.ts";
import type { BullmqQueueStatus } from "../../../kit/pure/bullmq_status.ts";
import { memoryOf } from "./memory.ts";
import type { Wait, Wakeup } from "./method.ts";
import { Waiters } from "./waiters.ts";

const RETRY_MS = 50;
const MAX_SINGLE_SENDERS = 1_024;

interface Loaded {
  readonly core: BullmqPartition;
  readonly lockClock: LockClock;
  readonly waiters: Waiters;
}

/** Serves BullMQ's requests for one partition while this member leads it. */
export class BullmqLeader {
  readonly store: PartitionLeader;
  readonly #context: StoreContext;
  readonly #partition: number;
  readonly #closed = new AbortController();
  /** For each sender of an aborted step, how many of its next steps run only one command. */
  readonly #singleSteps = new Map<string, number>();
  #loaded: Loaded | undefined;
  #isTrimming = false;

  constructor(context: StoreContext, partition: number, store: PartitionLeader) {
    this.store = store;
    this.#context = context;
    this.#partition = partition;
    this.#startLoad();
  }

  get queues(): BullmqQueueStatus[] {
    if (this.#loaded === undefined || !this.#isCurrent()) return [];
    const { core, lockClock } = this.#loaded;
    const workers = core.listeners.countWorkers(lockClock.nowMs), now = this.#now(lockClock);
    return [...core.indexes.keys()].map((name) => {
      const queue = core.view(name, now);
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

  /** Trims surplus events, which steps do anyway. A partition without any must still make room for others. */
  trimEvents(): void {
    const loaded = this.#loaded;
    if (loaded === undefined || this.#isTrimming || !this.#isCurrent()) return;
    const { core, lockClock } = loaded, { eventBytes } = core;
    if (!core.hasSurplusEvents(this.#now(lockClock))) return;
    this.#isTrimming = true;
    const sweep = operation("call", BULLMQ, "[]");
    // The caller may be within a step. After a failure, the next report of pressure calls again.
    Promise.resolve()
      .then(() => this.#context.requests.run(this.#partition, sweep, {}, () => {}))
      .catch(() => {}).then(() => {
        this.#isTrimming = false;
        if (core.eventBytes < eventBytes) this.trimEvents();
      }).catch(this.#context.fail);
  }

  close(): void {
    this.#closed.abort();
    this.#loaded?.waiters.close();
  }

  readonly #isCurrent = (): boolean => !this.store.core.isClosed && !this.#closed.signal.aborted;

  #startLoad(): void {
    startLoad(this.#context, {
      what: "loading BullMQ's jobs",
      load: () => this.#load(),
      isWanted: this.#isCurrent,
      signal: this.#closed.signal,
    });
  }

  /** Until this ends the partition refuses batches, so its committed entries show the end of its log. */
  async #load(): Promise<void> {
    const { store } = this;
    const { clock, data, tolerate } = this.#context;
    while (await data.lead(this.#partition, store.epoch) !== store) {
      if (!this.#isCurrent()) return;
      await pauseAtMost(clock, RETRY_MS, this.#closed.signal);
    }
    const core = new BullmqPartition((key) => store.core.tail.get(key).text);
    await loadsOf(this.#context).run(core.load(store.replica.entries), this.#isCurrent);
    if (!this.#isCurrent()) return;
    const lockClock = new LockClock(clock);
    const waiters = new Waiters(
      clock,
      (name): Queue => core.view(name, this.#now(lockClock)),
      (error) => tolerate("waking BullMQ's workers", error),
    );
    this.#loaded = { core, lockClock, waiters };
    store.core.executor.procedures.set(BULLMQ_NAMESPACE, this.#procedureOf(this.#loaded));
    this.trimEvents();
  }

  #procedureOf({ core, lockClock, waiters }: Loaded): Procedure {
    const { logger, defer, tolerate } = this.#context;
    const onError = (error: unknown) => tolerate("a command of BullMQ", error);
    const step = ({ type, text }: Operation, wallMs: number, isSingle: boolean) => {
      const options = { mayWrite: type === "call", isSingle, onError };
      return core.step(text ?? "", this.#now(lockClock, wallMs), options);
    };
    // The executor asks for the response right after the call. At any other time it is a retry's.
    let last: Step | undefined;
    return {
      call: (operation, { wallMs }) => {
        const sender = operation.request![0];
        lockClock.admit(sender);
        last = step(operation, wallMs, this.#takeSingleStep(sender));
        lockClock.observe(() => this.store.settled());
        waiters.changed(last.queues);
        return { writes: last.writes, result: last.storedResponse };
      },
      abort: ({ request }, thrown) => {
        const { response, singles } = core.abort(thrown);
        if (thrown !== undefined) onError(thrown.error);
        else {
          const fields = { partition: this.#partition, queues: last!.queues };
          logger.warn("a step of BullMQ was too large to replicate, so its leader reloads", fields);
        }
        last = this.#loaded = undefined;
        waiters.close();
        if (singles > 0) {
          trimOldest(this.#singleSteps.set(request![0], singles), MAX_SINGLE_SENDERS);
        }
        defer(() => this.#startLoad());
        return response;
      },
      refused: ({ request }) => lockClock.refuse(request![0]),
      respond(_, storedResponse) {
        const response = last?.response ?? storedResponse;
        last = undefined;
        return response;
      },
      query: (operation, { wallMs }) => step(operation, wallMs, false).response,
      // This only delays a batch. The core refuses single commands, so that the others complete their jobs.
      grows: ({ text }) => addsJobs(text ?? ""),
      budgetKeyOf: () => BULLMQ,
    };
  }

  /** The leader counts this, so that a sender of release 0.5.0 also comes to an end. */
  #takeSingleStep(sender: string): boolean {
    const left = this.#singleSteps.size === 0 ? undefined : this.#singleSteps.get(sender);
    if (left === undefined) return false;
    if (left > 1) this.#singleSteps.set(sender, left - 1);
    else this.#singleSteps.delete(sender);
    return true;
  }

  #now(
    { nowMs: lockMs }: LockClock,
    wallMs: number = this.#context.data.expiryClock.wallMs,
  ): Moment {
    const memory = memoryOf(this.#context.data.replicas, this.store.limits.reports);
    return { wallMs: Math.floor(wallMs), lockMs, memory };
  }
}
