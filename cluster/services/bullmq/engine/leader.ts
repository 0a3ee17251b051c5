/**
 * Drives BullMQ's queues in one partition: it evaluates batches as the store's procedure, and
 * wakes waiting workers and listeners.
 *
 * @module
 */
import type { Hosted, LedPartition } from "../../../member/procedures/procedure_host.ts";
import { trimOldest } from "../../../../kit/pure/trim_oldest.ts";
import type { StoreContext } from "../../../store/caller/member.ts";
import { BULLMQ } from "../../../store/core/keys.ts";
import { type Operation, operation } from "../../../store/core/operation.ts";
import type { Procedure } from "../../../store/core/procedure.ts";
import { addsJobs, type BullmqPartition, type Step } from "../core/partition.ts";
import type { Queue } from "../core/queue.ts";
import { JOB_STATES } from "../core/records.ts";
import type { Moment } from "../core/transaction.ts";
import { LockClock } from "./lock_clock.ts";
import type { BullmqQueueCounts } from "../../../../dashboard/core/bullmq_status.ts";
import { memoryOf } from "./memory.ts";
import type { Wait, Wakeup } from "./method.ts";
import { Waiters } from "./waiters.ts";

/** The log and health name a command that has failed by this subject. */
export const CALL_SUBJECT = "a command of BullMQ";
const MAX_SINGLE_SENDERS = 1_024;

/** Counts, for each sender of an aborted step, its next steps that run only one command. It outlasts the reload. */
export type SingleSteps = Map<string, number>;

/** Serves BullMQ's requests for one partition whose indexes are loaded. */
export class BullmqLeader implements Hosted {
  readonly procedure: Procedure;
  readonly #context: StoreContext;
  readonly #led: LedPartition;
  readonly #core: BullmqPartition;
  readonly #singleSteps: SingleSteps;
  readonly #lockClock: LockClock;
  readonly #waiters: Waiters;
  /** The executor asks for the response right after a call. At any other time this is unset, and it asks for a retry's. */
  #lastStep: Step | undefined;
  #isTrimming = false;

  constructor(
    context: StoreContext,
    led: LedPartition,
    core: BullmqPartition,
    singleSteps: SingleSteps,
  ) {
    this.#context = context;
    this.#led = led;
    this.#core = core;
    this.#singleSteps = singleSteps;
    this.#lockClock = new LockClock(context.clock);
    this.#waiters = new Waiters(
      context.clock,
      (name): Queue => core.view(name, this.#now()),
      (error) => context.tolerate("waking BullMQ's workers", error),
    );
    this.procedure = this.#createProcedure();
  }

  get queues(): BullmqQueueCounts[] {
    const core = this.#core, now = this.#now();
    const workers = core.listeners.countWorkers(now.lockMs);
    return [...core.indexes.keys()].map((name) => {
      const queue = core.view(name, now);
      const counts = Object.fromEntries(JOB_STATES.map((state) => [state, queue.list(state).size]));
      return {
        name,
        counts: counts as BullmqQueueCounts["counts"],
        isPaused: queue.meta.paused !== undefined,
        workers: workers.get(name) ?? 0,
      };
    });
  }

  /** Events are revealed only once they are committed. A claim goes through the log anyway. */
  async wait(wait: Wait): Promise<Wakeup | false> {
    const wakeup = await this.#waiters.wait(wait);
    return this.#led.isCurrent() && (!Array.isArray(wakeup) || await this.#led.leader.settled()) &&
      wakeup;
  }

  /** Trims surplus events, which steps do anyway. A partition without any must still make room for others. */
  trimEvents(): void {
    if (this.#isTrimming || !this.#led.isCurrent()) return;
    const core = this.#core, { eventBytes } = core;
    if (!core.hasSurplusEvents(this.#now())) return;
    this.#isTrimming = true;
    const sweep = operation("call", BULLMQ, "[]");
    // The caller may be within a step. After a failure, the next report of pressure calls again.
    Promise.resolve()
      .then(() => this.#context.requests.run(this.#led.partition, sweep, {}, () => {}))
      .catch(() => {}).then(() => {
        this.#isTrimming = false;
        if (core.eventBytes < eventBytes) this.trimEvents();
      }).catch(this.#context.fail);
  }

  start(): void {
    this.trimEvents();
  }

  close(): void {
    this.#waiters.close();
  }

  describe(): Record<string, unknown> {
    return { queues: this.#lastStep?.queues };
  }

  #createProcedure(): Procedure {
    const core = this.#core, lockClock = this.#lockClock;
    const onError = (error: unknown) => this.#context.tolerate(CALL_SUBJECT, error);
    const step = ({ type, text }: Operation, wallMs: number, isSingle: boolean) => {
      const options = { mayWrite: type === "call", isSingle, onError };
      return core.step(text ?? "", this.#now(wallMs), options);
    };
    return {
      call: (operation, { wallMs }) => {
        const sender = operation.request![0];
        lockClock.admit(sender);
        const last = step(operation, wallMs, this.#takeSingleStep(sender));
        this.#lastStep = last;
        lockClock.observe(() => this.#led.leader.settled());
        this.#waiters.changed(last.queues);
        return { writes: last.writes, result: last.storedResponse };
      },
      abort: ({ request }, thrown) => {
        const { response, singles } = core.abort(thrown);
        this.#lastStep = undefined;
        if (singles > 0) {
          trimOldest(this.#singleSteps.set(request![0], singles), MAX_SINGLE_SENDERS);
        }
        return response;
      },
      refused: ({ request }) => lockClock.refuse(request![0]),
      respond: (_, storedResponse) => {
        const response = this.#lastStep?.response ?? storedResponse;
        this.#lastStep = undefined;
        return response;
      },
      query: (operation, { wallMs }) => step(operation, wallMs, false).response,
      // This only delays a batch. The core refuses single commands, so that the others complete their jobs.
      grows: ({ text }) => addsJobs(text ?? ""),
      budgetKeyOf: () => BULLMQ,
    };
  }

  #takeSingleStep(sender: string): boolean {
    const left = this.#singleSteps.size === 0 ? undefined : this.#singleSteps.get(sender);
    if (left === undefined) return false;
    if (left > 1) this.#singleSteps.set(sender, left - 1);
    else this.#singleSteps.delete(sender);
    return true;
  }

  #now(wallMs: number = this.#context.data.expiryClock.wallMs): Moment {
    const memory = memoryOf(this.#context.data.replicas, this.#led.leader.limits.reports);
    return { wallMs: Math.floor(wallMs), lockMs: this.#lockClock.nowMs, memory };
  }
}
