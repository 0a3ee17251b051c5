/**
 * Drives the queues of the partitions that this member leads: it loads their indexes, lets delayed
 * tasks come due, wakes workers, and recovers the tasks of members that have stopped.
 *
 * @module
 */
import { setMaxListeners } from "node:events";
import type { State } from "../../../coordination/core/state.ts";
import { isOutage } from "../../../coordination/errors.ts";
import {
  type Hosted,
  type LedPartition,
  ProcedureHost,
  type ProcedureKind,
  serveProcedure,
} from "../../../member/procedures/procedure_host.ts";
import { detached } from "../../../../kit/context.ts";
import { Timetable } from "../../../../kit/pure/timetable.ts";
import { pauseAtMost } from "../../../../kit/scheduling/clock_waits.ts";
import type { StoreContext } from "../../../store/caller/member.ts";
import { TASKS } from "../../../store/core/keys.ts";
import type { Procedure } from "../../../store/core/procedure.ts";
import { THRESHOLDS } from "../../../store/core/memory/thresholds.ts";
import { ALL_DATA } from "../../../store/memory/budget.ts";
import type { PartitionLeader } from "../../../store/server/partition_leader.ts";
import { type Command, decodeCommand, type Query, type Report } from "../core/commands.ts";
import { loadTasks } from "../core/load.ts";
import { abortedResultOf, smallerReports } from "../core/oversized.ts";
import { PartitionQueues } from "../core/partition_queues.ts";
import { evaluateGet, evaluateQuery, evaluateResult, withData } from "../core/queries.ts";
import { stateKey, taskKey, type TaskState } from "../core/records.ts";
import { failureOf } from "../caller/failures.ts";
import {
  COUNTERS_SERVICE,
  type LedQueue,
  QUEUE_SERVICE,
  type QueueLeader,
  type Ready,
  WATCH,
  type Watch,
} from "../caller/method.ts";
import { policiesOf } from "../caller/policies.ts";
import { Recovery } from "./recovery.ts";
import { ENDED, ResultWaiters, type TaskAddress } from "../caller/results.ts";
import { sendCommand } from "../caller/send.ts";
import { traceOf, withoutMessage } from "../caller/trace.ts";
import { Watches } from "./watches.ts";
import { runStep } from "../../../../kit/faults.ts";

/** Timers do not follow the wall clock, so due times are checked at least this often. */
const MAX_TIMER_MS = 1_000;
/** One turn of the event loop promotes at most this many tasks of one queue in one partition. */
const MAX_PROMOTED = 1_024;
const RETRY_MS = 50;

const KIND: ProcedureKind = {
  group: TASKS,
  loadSubject: "loading tasks",
  callSubject: "a command of a queue",
  // Workers claim only where a leader has announced tasks, so a load cannot wait for their
  // commands.
  isEager: true,
};

/** The state of the queues in one partition that this member leads. */
interface Led extends LedPartition {
  readonly queues: PartitionQueues;
  /** The queues for which an `expire` command is in flight. */
  readonly expiring: Set<string>;
  /** The wall time at which each queue next needs the timer, which visits only those that are due. */
  readonly timetable: Timetable;
  /** The queues that have a pace. Free memory ends it, and no due time announces that. */
  readonly paced: Set<string>;
}

/** Returns the member's queue leader, created on first use. */
export function queueLeaderOf(context: StoreContext): QueueLeader {
  return context.components.get(QUEUE_SERVICE, () => createLeader(context));
}

/** Lets a member lead tasks, even if its program uses no queue. */
export function serveQueues(context: StoreContext): void {
  context.rpc.respond(WATCH, (request) => queueLeaderOf(context).watch(request));
  context.data.policies.workedQueues = () =>
    [...context.components.find(COUNTERS_SERVICE)?.all ?? []]
      .flatMap(([queue, { workers }]) => workers > 0 ? queue : []);
  serveProcedure(context, KIND, QUEUE_SERVICE, createLeader);
}

function createLeader(context: StoreContext): QueueLeader {
  return detached(() => new Leader(context));
}

class Leader implements QueueLeader {
  readonly host: ProcedureHost<Led & Hosted>;
  readonly #context: StoreContext;
  /**
   * The partition leaders that claim, expire or recover only one task in a step. A leader is added
   * when such a step was aborted, since the same step would be aborted again.
   */
  readonly #singleStepping = new WeakSet<PartitionLeader>();
  readonly #watches: Watches;
  readonly #closed = new AbortController();
  readonly #recovery: Recovery;
  readonly #waiters: ResultWaiters;
  #records: State["queues"];
  #timerDueMs = Infinity;
  #cancelTimer: (() => void) | undefined;

  constructor(context: StoreContext) {
    this.#context = context;
    this.#watches = new Watches(context.clock, context.local.leaseMs);
    setMaxListeners(0, this.#closed.signal);
    this.#recovery = new Recovery(context, this.#closed.signal);
    this.#waiters = new ResultWaiters(context.clock, context.local.leaseMs);
    context.rpc.respond(ENDED, (task) => this.#ended(task));
    context.watchers.subscribe(() => this.#checkPolicies(), () => this.#close());
    this.host = new ProcedureHost(context, KIND, (led) => this.#load(led));
  }

  get queues(): readonly LedQueue[] {
    const indexes = [...this.host.values()].flatMap(({ queues }) => [...queues.indexes.values()]);
    return [...Map.groupBy(indexes, ({ queue }) => queue)].map(([name, parts]) => {
      const sum = { name, bytes: 0, waiting: 0, delayed: 0, active: 0, failed: 0 };
      let sinceMs = Infinity;
      for (const { counts, bytes, ready, suspects } of parts) {
        sum.bytes += bytes;
        sum.waiting += counts.waiting;
        sum.delayed += counts.delayed;
        sum.active += counts.active;
        sum.failed += counts.failed;
        sinceMs = Math.min(sinceMs, ready.sinceMs, suspects.sinceMs);
      }
      return { ...sum, readySinceMs: sinceMs < Infinity ? sinceMs : undefined };
    });
  }

  lastFailureOf(queue: string): ReturnType<QueueLeader["lastFailureOf"]> {
    let atMs = -Infinity, text: string | null = null;
    for (const { queues, leader } of this.host.values()) {
      const task = queues.indexes.get(queue)?.latestFailed;
      if (task === undefined || task.timeMs <= atMs) continue;
      atMs = task.timeMs;
      text = leader.core.tail.get(stateKey(queue, task.name)).text;
    }
    if (text === null) return undefined;
    const { error = "", details }: TaskState = JSON.parse(text);
    return { atMs, trace: traceOf(failureOf(error, details), withoutMessage) };
  }

  watch(request: Watch): Promise<Ready | null> {
    const isServed = request.session === this.#context.local.session &&
      !this.#closed.signal.aborted;
    return isServed ? this.#watches.watch(request) : Promise.resolve(null);
  }

  *#load({ partition, leader, isCurrent }: LedPartition): Generator<number, Led & Hosted> {
    const queues = new PartitionQueues(
      leader.epoch,
      (key) => leader.core.tail.get(key).text,
      policiesOf(this.#context).recordOf,
    );
    yield* loadTasks(leader.replica.entries, queues);
    const led: Led = {
      partition,
      leader,
      isCurrent,
      queues,
      expiring: new Set(),
      timetable: new Timetable(),
      paced: new Set(),
    };
    return {
      ...led,
      procedure: this.#procedureOf(led),
      start: () => {
        for (const queue of queues.indexes.keys()) this.#publish(led, queue);
        // The other tasks can run without the recovery, so its error must not fail the load.
        runStep(
          () => this.#recovery.add(partition, queues, isCurrent),
          (error) => this.#context.tolerate("recovering tasks", error),
        );
      },
      close: () => {
        this.#recovery.delete(partition);
        for (const queue of queues.indexes.keys()) {
          this.#watches.update(queue, partition, undefined);
        }
        if (queues.indexes.size > 0) this.#waiters.checkAll();
      },
      describe({ text }) {
        const { queue, type } = decodeCommand(text!)!;
        return { queue, type };
      },
    };
  }

  #procedureOf(led: Led): Procedure {
    const { data } = this.#context;
    const { queues, leader } = led;
    const { tail } = leader.core;
    const maxTasks = this.#singleStepping.has(leader) ? 1 : Infinity;
    const { isAbandoned } = this.#recovery;
    return {
      call: ({ text }, { wallMs }, isFull) => {
        const command = decodeCommand(text ?? "");
        if (command === undefined || command.type === "renew" || isQuery(command)) {
          return { writes: [], result: null };
        }
        const outcome = queues.step(command, {
          wallMs: Math.floor(wallMs),
          queueBytes: data.replicas.usage.bytesOfQueue(command.queue),
          isFull,
          share: this.#shareOf(led),
          budgetBytes: data.replicas.maxBytes,
          maxTasks,
          isAbandoned,
        });
        this.#publish(led, command.queue);
        this.#recovery.executed(led.partition, command);
        this.#waiters.written(outcome.writes);
        return outcome;
      },
      abort: ({ text }, thrown) =>
        this.#abort(led, decodeCommand(text!) as Command, thrown !== undefined),
      grows({ text }) {
        const command = decodeCommand(text ?? "");
        return command?.type === "add" ? queues.grows(command) : command?.type === "addBatch";
      },
      budgetKeyOf({ key, text }) {
        const command = decodeCommand(text ?? "");
        return command === undefined ? key : taskKey(command.queue, "");
      },
      respond({ text }, result) {
        const command = result.startsWith("[") ? decodeCommand(text ?? "") : undefined;
        return command?.type === "claim" ? withData(tail, command.queue, result) : result;
      },
      query: ({ text }, { wallMs }) => {
        const query = decodeCommand(text ?? "");
        if (query?.type === "result") {
          return JSON.stringify(evaluateResult(tail, queues, query, wallMs));
        }
        if (query?.type === "get") {
          return JSON.stringify(evaluateGet(tail, queues, query, wallMs)) ?? null;
        }
        const index = query && queues.indexes.get(query.queue);
        if (query?.type === "renew") return JSON.stringify(this.#recovery.renew(index, query));
        return index && isQuery(query) ? JSON.stringify(evaluateQuery(tail, index, query)) : null;
      },
    };
  }

  #abort({ partition, leader }: Led, command: Command, hasThrown: boolean): string {
    const { type, queue } = command;
    const isDivisible = type === "claim" || type === "expire" || type === "recover";
    if (isDivisible) this.#singleStepping.add(leader);
    for (const report of smallerReports(command, hasThrown)) {
      detached(() => this.#repeat(partition, queue, report)).catch((error) =>
        this.#context.tolerate("reporting a task", error)
      );
    }
    return JSON.stringify(abortedResultOf(command, hasThrown));
  }

  /**
   * Sends a report of an aborted command again, through any outage. If this member stops first, the
   * next leader finds that no worker holds the claim.
   */
  async #repeat(partition: number, queue: string, report: Report): Promise<void> {
    const command = { type: "report", queue, reports: [report] } as const;
    do await pauseAtMost(this.#context.clock, RETRY_MS, this.#closed.signal); while (
      await sendCommand(this.#context, partition, command).then(() => false, isOutage)
    );
  }

  #ended(task: TaskAddress): boolean | Promise<boolean> {
    const led = this.host.get(task.partition);
    if (led === undefined) return false;
    return this.#waiters.wait(task, () => {
      const status = led.queues.indexes.get(task.queue)?.tasks.get(task.name)?.status;
      return status === undefined || status === "failed" || !led.isCurrent();
    });
  }

  /**
   * Returns the used share of the memory budget on the fullest member with a replica. For other
   * members it is a lower bound, since they report only whether their budget and their reserve are
   * used up.
   */
  #shareOf({ leader }: Led): number {
    const { usage, maxBytes } = this.#context.data.replicas;
    let share = (usage.pinnedBytes + usage.uncommittedBytes) / maxBytes;
    for (const { full, large } of leader.limits.reports) {
      if (full.includes(ALL_DATA)) {
        share = Math.max(share, large === undefined ? THRESHOLDS.exhausted : THRESHOLDS.full);
      }
    }
    return share;
  }

  /** The wall time by the clock with which commands are evaluated. */
  get #wallMs(): number {
    return this.#context.data.expiryClock.wallMs;
  }

  /**
   * Applies a queue's policy to its index, tells the watches about its ready tasks, and enters its
   * next due time in the timetable. It must follow every change of an index.
   */
  #publish({ partition, queues, expiring, timetable, paced }: Led, queue: string): void {
    const index = queues.indexes.get(queue);
    index?.configure(queues.recordOf(queue));
    this.#watches.update(queue, partition, index);
    if (index?.pace === undefined) paced.delete(queue);
    else paced.add(queue);
    const dueMs = index === undefined
      ? Infinity
      : Math.min(index.nextDueMs, expiring.has(queue) ? Infinity : index.nextExpiryMs);
    if (dueMs === Infinity) return timetable.delete(queue);
    if (dueMs !== timetable.get(queue)) timetable.set(queue, dueMs);
    this.#wakeBy(dueMs);
  }

  /** Makes sure that the one timer of all partitions fires by this wall time. */
  #wakeBy(dueMs: number): void {
    if (dueMs >= this.#timerDueMs || this.#closed.signal.aborted) return;
    const wallMs = this.#wallMs;
    const waitMs = Math.max(0, Math.min(dueMs - wallMs, MAX_TIMER_MS));
    this.#timerDueMs = Math.min(dueMs, wallMs + waitMs);
    this.#cancelTimer?.();
    this.#cancelTimer = this.#context.clock.setTimer(Math.ceil(waitMs), this.#promote);
  }

  /** Promotes the tasks that have come due, and expires failed tasks whose retention has ended. */
  readonly #promote = (): void => {
    if (this.#closed.signal.aborted) return;
    const { expiryClock } = this.#context.data;
    const { expiryMs: wallMs } = expiryClock.now(false);
    if (wallMs === -Infinity) return expiryClock.afterCheck(this.#promote);
    expiryClock.check();
    this.#timerDueMs = Infinity;
    for (const led of this.host.values()) {
      const { queues: { indexes }, timetable, paced } = led;
      if (paced.size > 0 && this.#shareOf(led) < THRESHOLDS.paceLargeQueues) {
        for (const queue of paced) {
          indexes.get(queue)!.pace = undefined;
          timetable.set(queue, wallMs);
        }
      }
      for (const { name } of timetable.takeDue(wallMs)) {
        const index = indexes.get(name);
        if (index === undefined) continue;
        index.promote(wallMs, MAX_PROMOTED);
        if (index.nextExpiryMs <= wallMs) this.#expire(led, index.queue).catch(this.#context.fail);
        // The `expire` may have been aborted, which leaves these indexes wrong.
        if (!led.isCurrent()) break;
        this.#publish(led, index.queue);
      }
      this.#wakeBy(timetable.deadline);
    }
  };

  async #expire(led: Led, queue: string): Promise<void> {
    if (led.expiring.has(queue)) return;
    led.expiring.add(queue);
    await sendCommand(this.#context, led.partition, { type: "expire", queue }).catch(() => {});
    // The pause spaces the retries, and lets tasks that expire close together share a command.
    await pauseAtMost(this.#context.clock, RETRY_MS, this.#closed.signal);
    led.expiring.delete(queue);
    if (led.isCurrent()) this.#publish(led, queue);
  }

  #checkPolicies(): void {
    const previous = this.#records;
    this.#records = this.#context.state.queues;
    if (this.#records === previous) return;
    for (const led of this.host.values()) {
      for (const queue of led.queues.indexes.keys()) this.#publish(led, queue);
    }
  }

  #close(): void {
    this.#closed.abort();
    this.#cancelTimer?.();
    this.#watches.close();
    this.#waiters.close();
  }
}

function isQuery(command: Command | Query): command is Query {
  return command.type === "stats" || command.type === "failed" || command.type === "find" ||
    command.type === "result" || command.type === "get";
}
