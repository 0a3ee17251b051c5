/**
 * The queues of one partition on its leader, as a pure state machine. A command changes the index
 * and returns the writes that store the change, so the index always shows the end of the log.
 *
 * @module
 */
import type { Write } from "../../../store/core/change.ts";
import type { Outcome } from "../../../store/core/evaluate.ts";
import {
  type Claimed,
  type Command,
  MAX_CLAIM,
  MAX_ERROR_LENGTH,
  MAX_QUEUES,
  type Report,
} from "./commands.ts";
import { encodeTask, headerOf, LAST_TOKEN, stateKey, taskKey, type TaskState } from "./records.ts";
import { Task, TaskIndex } from "./task_index.ts";

/** On a full member a failure takes about the room of the claim that it replaces. */
const FULL_ERROR_LENGTH = 40;
const MAX_CLAIM_BYTES = 1024 * 1024;
const MAX_RECOVERED = 4_096;
const MAX_BACKOFF_MS = 3_600_000;
const CRASHED = "The worker's member stopped or lost its lease";

/** The context of one command. */
export interface Step {
  readonly wallMs: number;
  readonly isFull: boolean;
}

type CommandOf<Type> = Extract<Command, { readonly type: Type }>;

/** See the module. */
export class PartitionQueues {
  /** Only queues that have tasks. */
  readonly indexes: Map<string, TaskIndex> = new Map();
  lastSequence: number = 0;
  readonly #read: (key: string) => string | null;
  #lastToken: number;
  #writes: Write[] = [];

  /**
   * @param epoch Tokens exceed it, so they grow across a restore.
   * @param read Reads a key at the end of the log.
   */
  constructor(epoch: number, read: (key: string) => string | null) {
    this.#read = read;
    this.#lastToken = Math.max(epoch, Number(read(LAST_TOKEN)));
  }

  open(queue: string): TaskIndex {
    let index = this.indexes.get(queue);
    if (index === undefined) this.indexes.set(queue, index = new TaskIndex(queue));
    return index;
  }

  step(command: Command, step: Step): Outcome {
    const index = this.open(command.queue);
    const writes = this.#writes = [];
    const result = this.#execute(index, command, step);
    if (index.tasks.size === 0) this.indexes.delete(command.queue);
    return { writes, result: result === undefined ? null : JSON.stringify(result) };
  }

  #execute(index: TaskIndex, command: Command, step: Step): unknown {
    switch (command.type) {
      case "add":
        return this.#add(index, command, step);
      case "claim":
        return this.#claim(index, command, step);
      case "report":
        for (const report of command.reports) this.#report(index, report, step);
        return;
      case "cancel":
        for (const task of index.active.get(command.session) ?? []) {
          if (task.claim![1] === command.id) this.#release(index, task);
        }
        return;
      case "recover":
        for (const task of index.active.get(command.session)?.values().take(MAX_RECOVERED) ?? []) {
          this.#fail(index, task, CRASHED, step);
        }
        return;
      default: {
        const task = index.tasks.get(command.name);
        if (task === undefined || task.status === "active") return false;
        if (command.type === "remove") this.#delete(index, task);
        else if (task.status === "failed") this.#retry(index, task, step);
        return this.#writes.length > 0;
      }
    }
  }

  #add(index: TaskIndex, command: CommandOf<"add">, { wallMs }: Step): "tooMany" | undefined {
    const { queue, name, delayMs, attempts, backoffMs, data } = command;
    if (index.tasks.has(name)) return;
    if (index.tasks.size === 0 && this.indexes.size > MAX_QUEUES) return "tooMany";
    const sequence = ++this.lastSequence;
    const text = encodeTask([sequence, wallMs, delayMs, attempts, backoffMs], data);
    const task = new Task(name, name.length + utf8Length(data), sequence, wallMs + delayMs);
    if (delayMs > 0) task.status = "delayed";
    index.add(task);
    this.#writes.push([taskKey(queue, name), text]);
  }

  #claim(index: TaskIndex, { session, id, limit }: CommandOf<"claim">, step: Step): Claimed {
    const tasks: Claimed[0][number][] = [];
    index.promote(step.wallMs, MAX_CLAIM);
    for (let bytes = 0; tasks.length < Math.min(limit, MAX_CLAIM) && bytes < MAX_CLAIM_BYTES;) {
      const task = index.oldestReady;
      if (task === undefined) break;
      bytes += task.bytes;
      const token = ++this.#lastToken;
      tasks.push([task.name, ++task.attempt, token]);
      index.move(task, "active", task.timeMs, [session, id, token]);
      this.#save(index, task);
    }
    if (tasks.length > 0) this.#writes.push([LAST_TOKEN, String(this.#lastToken)]);
    return [tasks, index.backlog];
  }

  #report(index: TaskIndex, report: Report, step: Step): void {
    const task = index.tasks.get(report[0]);
    if (task?.claim?.[2] !== report[1]) return; // stale
    if (report[2] === "failed") this.#fail(index, task, report[3], step);
    else if (report[2] === "done") this.#delete(index, task);
    else this.#release(index, task);
  }

  #release(index: TaskIndex, task: Task): void {
    task.attempt--;
    index.move(task, "waiting", task.timeMs);
    this.#save(index, task);
  }

  #fail(index: TaskIndex, task: Task, error: string, { wallMs, isFull }: Step): void {
    const [, , , maxAttempts, backoffMs] = headerOf(this.#read(taskKey(index.queue, task.name))!);
    if (task.attempt >= maxAttempts) {
      index.move(task, "failed", wallMs);
      return this.#save(index, task, error.slice(0, isFull ? FULL_ERROR_LENGTH : MAX_ERROR_LENGTH));
    }
    const delayMs = retryDelayMs(backoffMs, task.attempt, task.claim![2]);
    index.move(task, delayMs > 0 ? "delayed" : "waiting", wallMs + delayMs);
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

  #save({ queue }: TaskIndex, task: Task, error?: string): void {
    const { name, attempt, sequence, timeMs, status, claim } = task;
    const isDelayed = status === "delayed" || undefined;
    const state: TaskState = { attempt, sequence, timeMs, isDelayed, claim, error };
    this.#writes.push([stateKey(queue, name), JSON.stringify(state)]);
  }
}

/** Doubles with each attempt, up to an hour or `backoffMs`. A hash of the token takes off up to half, as jitter. */
function retryDelayMs(backoffMs: number, attempt: number, token: number): number {
  const limitMs = Math.max(MAX_BACKOFF_MS, backoffMs);
  const jitter = (Math.imul(token, 0x9e3779b1) >>> 0) / 2 ** 33;
  return Math.ceil(Math.min(backoffMs * 2 ** Math.min(attempt - 1, 32), limitMs) * (1 - jitter));
}

function utf8Length(text: string): number {
  return /^[\0-\x7f]*$/.test(text) ? text.length : new TextEncoder().encode(text).length;
}
