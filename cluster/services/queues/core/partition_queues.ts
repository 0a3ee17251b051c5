/**
 * The queues of one partition on its leader, as a pure state machine. A command changes the index
 * and returns the writes that store the change, so the index always shows the end of the log.
 *
 * @module
 */
import { utf8Length } from "../../../../kit/pure/utf8_length.ts";
import { MIN_CLIENT_SESSION } from "../../../coordination/core/sessions/client_sessions.ts";
import type { QueueRecord } from "../../../coordination/core/state.ts";
import type { Write } from "../../../store/core/change.ts";
import type { Outcome } from "../../../store/core/leader/evaluate.ts";
import { THRESHOLDS } from "../../../store/core/memory/thresholds.ts";
import { retryDelayMs } from "./backoff.ts";
import {
  type AddRefusal,
  type Claimed,
  type Command,
  isFinalReport,
  MAX_CLAIM,
  MAX_DETAILS_LENGTH,
  MAX_ERROR_LENGTH,
  MAX_QUEUES,
  type Report,
  textOfReport,
} from "./commands.ts";
import type { KeyLine } from "./key_line.ts";
import { endOfWindowMs } from "./rate.ts";
import {
  encodeTask,
  headerOf,
  LAST_TOKEN,
  NOT_STORED,
  rateKey,
  resultKey,
  stateKey,
  type Suspicion,
  taskKey,
  type TaskState,
  tokenOf,
} from "./records.ts";
import { keepsFailure, Pace, shortenedError } from "./room.ts";
import type { Step } from "./step.ts";
import { Task } from "./task.ts";
import { TaskIndex } from "./task_index.ts";

/**
 * A task's entries take more memory than its data. A result that exceeds the data by at most this
 * much therefore adds nothing, and is stored even when the queue is full.
 */
const FULL_RESULT_BYTES = 256;
const MAX_EXPIRED = 1_024;
const MAX_CLAIM_BYTES = 1024 * 1024;
const MAX_RECOVERED = 4_096;
const CRASHED = "The worker's member stopped or lost its lease";
const STALLED = "The client worker stopped, or was silent for 'stalledAfterMs'";

type CommandOf<Type> = Extract<Command, { readonly type: Type }>;

/** Evaluates queue commands for one partition, and returns the writes that store them. */
export class PartitionQueues {
  /** The index of each queue that has tasks here. An index is deleted with its last task. */
  readonly indexes: Map<string, TaskIndex> = new Map();
  lastSequence: number = 0;
  readonly recordOf: (queue: string) => QueueRecord | undefined;
  readonly #read: (key: string) => string | null;
  #lastToken: number;
  #writes: Write[] = [];
  /** The bytes that results and failures in {@link #writes} add. {@link Step.share} lacks them. */
  #addedBytes = 0;

  /**
   * @param epoch The leader epoch. Tokens exceed it, so they keep growing after a restore.
   * @param read Reads a key at the end of the log.
   * @param recordOf Returns a queue's current policy and pause.
   */
  constructor(
    epoch: number,
    read: (key: string) => string | null,
    recordOf: (queue: string) => QueueRecord | undefined = () => undefined,
  ) {
    this.recordOf = recordOf;
    this.#read = read;
    this.#lastToken = Math.max(epoch, Number(read(LAST_TOKEN)));
  }

  open(queue: string): TaskIndex {
    let index = this.indexes.get(queue);
    if (index === undefined) this.indexes.set(queue, index = new TaskIndex(queue, this.#read));
    index.configure(this.recordOf(queue));
    return index;
  }

  /** Whether an add would take more memory. If not, it succeeds even when the queue is full. */
  grows({ queue, name, data, onDuplicate }: CommandOf<"add">): boolean {
    const task = this.indexes.get(queue)?.tasks.get(name);
    return task === undefined ||
      (onDuplicate === "replace" && name.length + utf8Length(data) > task.bytes);
  }

  step(command: Command, step: Step): Outcome {
    const index = this.open(command.queue);
    const writes = this.#writes = [];
    this.#addedBytes = 0;
    const isPaced =
      step.share >= (step.isFull ? THRESHOLDS.paceLargeQueues : THRESHOLDS.paceAllQueues);
    index.pace = isPaced ? index.pace ?? new Pace() : undefined;
    const result = this.#execute(index, command, step);
    if (index.tasks.size === 0) this.indexes.delete(command.queue);
    const text = result === undefined ? null : JSON.stringify(result);
    return { writes, result: text, mayGoUnlogged: command.type === "claim" };
  }

  #execute(index: TaskIndex, command: Command, step: Step): unknown {
    switch (command.type) {
      case "add":
        return this.#add(index, command, step);
      case "addBatch":
        return this.#addBatch(index, command, step);
      case "claim":
        for (const report of command.reports ?? []) this.#report(index, report, step);
        return this.#claim(index, command, step);
      case "report":
        for (const report of command.reports) this.#report(index, report, step);
        return;
      case "expire":
        return this.#expire(index, step);
      case "cancel":
        for (const task of index.active.get(command.session) ?? []) {
          if (task.claim![1] === command.id) this.#release(index, task);
        }
        return;
      case "recover":
        return this.#recover(index, command.session, step);
      default: {
        const task = index.tasks.get(command.name);
        if (task === undefined || task.status === "active") return false;
        if (command.type === "remove") this.#delete(index, task);
        else if (task.status === "failed") this.#retry(index, task, step);
        return this.#writes.length > 0;
      }
    }
  }

  #add(index: TaskIndex, command: CommandOf<"add">, step: Step): AddRefusal | undefined {
    const { queue, name, delayMs, attempts, backoffMs, priority = 0, onDuplicate, data } = command;
    const { wallMs } = step;
    const old = index.tasks.get(name);
    if (old !== undefined && onDuplicate !== "replace") return onDuplicate && "duplicate";
    if (index.tasks.size === 0 && this.indexes.size > MAX_QUEUES) return "tooMany";
    if (isAtMaxBytes(index, step) && this.grows(command)) return "full";
    const sequence = old === undefined || old.status === "failed"
      ? ++this.lastSequence
      : old.sequence;
    const header = [sequence, wallMs, delayMs, attempts, backoffMs] as const;
    const text = encodeTask(priority === 0 ? header : [...header, priority], data);
    const task = new Task(
      name,
      name.length + utf8Length(data),
      sequence,
      wallMs + delayMs,
      priority,
    );
    if (delayMs > 0) task.status = "delayed";
    this.#writes.push([taskKey(queue, name), text]);
    if (old !== undefined) return void this.#replace(index, old, task);
    index.add(task);
    if (index.policy.keepResultMs !== undefined) this.#writes.push([resultKey(queue, name), null]);
  }

  #addBatch(index: TaskIndex, batch: CommandOf<"addBatch">, step: Step): unknown {
    const { queue, delayMs, attempts, backoffMs, priority } = batch;
    const refusals = batch.names.map((name, at) => {
      const data = batch.data[at]!;
      const add = {
        type: "add",
        queue,
        name,
        delayMs,
        attempts,
        backoffMs,
        priority,
        data,
      } as const;
      return this.#add(index, add, step);
    });
    return refusals.some(Boolean) ? refusals : undefined;
  }

  /**
   * Gives a task new data and all its attempts. An unfinished task keeps its place in the line of
   * its key, and an active one runs again after its present attempt.
   */
  #replace(index: TaskIndex, task: Task, by: Task): void {
    index.amend(task, by.bytes, by.priority);
    if (task.status === "active") {
      task.isReplaced = true;
      task.timeMs = by.timeMs;
    } else {
      task.attempt = 0;
      task.sequence = by.sequence;
      index.move(task, by.status === "delayed" ? "delayed" : "waiting", by.timeMs);
    }
    if (task.isReplaced || task.isStarted) this.#save(index, task);
    else this.#writes.push([stateKey(index.queue, task.name), null]);
  }

  #claim(
    index: TaskIndex,
    { session, id, limit, lease = [], scope }: CommandOf<"claim">,
    step: Step,
  ): Claimed {
    const tasks: Claimed[0][number][] = [];
    const { rate, keepResultMs } = index.policy;
    const limited = rate && new Set<KeyLine>();
    index.promote(step.wallMs, MAX_CLAIM);
    const maxTasks = Math.min(limit, MAX_CLAIM, step.maxTasks ?? Infinity);
    for (let bytes = 0; tasks.length < maxTasks && bytes < MAX_CLAIM_BYTES;) {
      const task = index.next(scope);
      if (task === undefined) break;
      bytes += task.bytes;
      const token = ++this.#lastToken;
      const claimed = [task.name, ++task.attempt, token] as const;
      tasks.push(keepResultMs === undefined ? claimed : [...claimed, true]);
      if (task.line !== undefined) limited?.add(task.line);
      index.pace?.spend(step.wallMs);
      index.start(task, [session, id, token, ...lease]);
      this.#save(index, task);
    }
    for (const { key, grants } of limited ?? []) {
      const expiresAtMs = endOfWindowMs(grants!.at(-2)!, rate!);
      this.#writes.push([rateKey(index.queue, key), JSON.stringify(grants), expiresAtMs]);
    }
    if (tasks.length > 0) this.#writes.push([LAST_TOKEN, String(this.#lastToken)]);
    return [tasks, index.backlog];
  }

  #report(index: TaskIndex, report: Report, step: Step): void {
    const { 0: name, 1: token, 2: outcome } = report;
    const task = index.tasks.get(name);
    if (task?.claim === undefined || tokenOf(task.claim) !== token) return; // an earlier claim
    if (outcome === "failed") {
      const { 3: error, 4: details } = report;
      this.#fail(index, task, error, step, details, isFinalReport(report));
    } else if (outcome === "done") this.#complete(index, task, textOfReport(report), step);
    else this.#release(index, task);
  }

  #complete(index: TaskIndex, task: Task, result: string | undefined, step: Step): void {
    index.pace?.earn();
    if (task.isReplaced) return this.#runAgain(index, task);
    const { keepResultMs } = index.policy;
    this.#delete(index, task);
    if (keepResultMs === undefined) return;
    result ??= `${NOT_STORED}it started before 'keepResultMs' was set`;
    const growthBytes = Math.max(0, utf8Length(result) - task.bytes - FULL_RESULT_BYTES);
    const isFull = step.isFull || isAtMaxBytes(index, step) ||
      this.#shareAfter(growthBytes, step) > THRESHOLDS.exhausted;
    if (isFull && growthBytes > 0) result = `${NOT_STORED}the queue or a member was full`;
    else this.#addedBytes += growthBytes;
    this.#writes.push([resultKey(index.queue, task.name), result, step.wallMs + keepResultMs]);
  }

  /**
   * Schedules a task that was replaced while it was active. The new data gets all its attempts,
   * however the attempt with the old data ended.
   */
  #runAgain(index: TaskIndex, task: Task): void {
    task.isReplaced = false;
    task.attempt = 0;
    index.move(task, "delayed", task.timeMs);
    this.#save(index, task);
  }

  #expire(index: TaskIndex, { wallMs, maxTasks = Infinity }: Step): void {
    let left = Math.min(MAX_EXPIRED, maxTasks);
    while (left-- > 0 && index.nextExpiryMs <= wallMs) this.#delete(index, index.oldestFailed!);
  }

  #recover(index: TaskIndex, session: number, step: Step): void {
    const abandoned = index.active.get(session)?.values().filter(({ claim }) =>
      step.isAbandoned?.(claim!) ?? true
    );
    for (const task of abandoned?.take(Math.min(MAX_RECOVERED, step.maxTasks ?? Infinity)) ?? []) {
      this.#crash(index, task, session >= MIN_CLIENT_SESSION ? STALLED : CRASHED, step);
    }
  }

  /**
   * Ends an abandoned attempt. Any task of the worker's process may have caused the crash, so the
   * task fails permanently only if it was to run alone, or allows a single attempt. Otherwise it
   * keeps at least one attempt, and its suspicion rises.
   */
  #crash(index: TaskIndex, task: Task, error: string, step: Step): void {
    const [, , , maxAttempts, backoffMs] = headerOf(this.#read(taskKey(index.queue, task.name))!);
    const isFinal = maxAttempts === 1 || task.suspicion === "alone";
    if (isFinal || task.isReplaced) {
      return this.#fail(index, task, error, step);
    }
    task.attempt = Math.min(task.attempt, maxAttempts - 1);
    const suspicion = task.suspicion === undefined ? "noted" : "suspect";
    const next = task.attempt === maxAttempts - 1 ? "alone" : suspicion;
    this.#backOff(index, task, backoffMs, step, next);
  }

  #release(index: TaskIndex, task: Task): void {
    if (task.isReplaced) return this.#runAgain(index, task);
    task.attempt--;
    index.move(task, "waiting", task.timeMs, task.suspicion);
    this.#save(index, task);
  }

  #fail(
    index: TaskIndex,
    task: Task,
    error: string,
    step: Step,
    details?: string,
    isFinal = false,
  ): void {
    if (task.isReplaced) return this.#runAgain(index, task);
    const { wallMs } = step;
    const [, , , maxAttempts, backoffMs] = headerOf(this.#read(taskKey(index.queue, task.name))!);
    if (isFinal || task.attempt >= maxAttempts) {
      index.move(task, "failed", wallMs);
      const share = this.#shareAfter(0, step);
      const isWhole = !step.isFull &&
        keepsFailure(share, (step.queueBytes + this.#addedBytes) / step.budgetBytes);
      const fits = isWhole && !isAtMaxBytes(index, step) &&
        (details?.length ?? 0) <= MAX_DETAILS_LENGTH;
      error = isWhole ? error.slice(0, MAX_ERROR_LENGTH) : shortenedError(error, share);
      this.#save(index, task, error, fits ? details : undefined);
      this.#addedBytes += utf8Length(this.#writes.at(-1)![1] as string);
    } else this.#backOff(index, task, backoffMs, step);
  }

  /** Returns the budget's used share after this step's writes so far and `bytes` more. */
  #shareAfter(bytes: number, { share, budgetBytes }: Step): number {
    return share + (this.#addedBytes + bytes) / budgetBytes;
  }

  #backOff(
    index: TaskIndex,
    task: Task,
    backoffMs: number,
    { wallMs }: Step,
    suspicion?: Suspicion,
  ): void {
    const delayMs = retryDelayMs(backoffMs, task.attempt, tokenOf(task.claim!));
    index.move(task, delayMs > 0 ? "delayed" : "waiting", wallMs + delayMs, suspicion);
    this.#save(index, task);
  }

  #retry(index: TaskIndex, task: Task, { wallMs }: Step): void {
    task.attempt = 0;
    task.sequence = ++this.lastSequence;
    index.move(task, "waiting", wallMs);
    this.#save(index, task);
  }

  #delete(index: TaskIndex, task: Task): void {
    index.delete(task);
    this.#writes.push(
      [taskKey(index.queue, task.name), null],
      [stateKey(index.queue, task.name), null],
    );
  }

  #save({ queue }: TaskIndex, task: Task, error?: string, details?: string): void {
    const { name, attempt, sequence, timeMs, status, claim, suspicion } = task;
    const isDelayed = status === "delayed" || undefined;
    let state: TaskState = claim === undefined
      ? { attempt, sequence, timeMs, isDelayed, error }
      : { attempt, sequence, timeMs, claim };
    if (details !== undefined) state = { ...state, details };
    else if (task.isReplaced) state = { ...state, isReplaced: true };
    else if (suspicion !== undefined) state = { ...state, suspicion };
    else if (task.isStarted && attempt === 0) state = { ...state, isStarted: true };
    this.#writes.push([stateKey(queue, name), JSON.stringify(state)]);
  }
}

/**
 * Whether a queue has reached its `maxBytes`. Only the index counts adds that are not committed
 * yet.
 */
function isAtMaxBytes({ policy: { maxBytes }, bytes }: TaskIndex, { queueBytes }: Step): boolean {
  return maxBytes !== undefined && Math.max(queueBytes, bytes) >= maxBytes;
}
