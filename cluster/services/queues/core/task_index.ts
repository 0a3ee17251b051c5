/**
 * A leader's index over the tasks of one queue in one partition. It holds no task data, and is
 * rebuilt from the stored entries in each leadership. Each change of a task takes logarithmic time.
 *
 * @module
 */
import { blankOf } from "../../../../kit/pure/blank.ts";
import { assert } from "../../../../kit/pure/assert.ts";
import type { QueuePolicy, QueueRecord } from "../../../coordination/core/state.ts";
import { Heap } from "../../../../kit/pure/heap.ts";
import { type Backlog, type ClaimScope, KEYLESS, type TaskCounts } from "./commands.ts";
import { KeyLine } from "./key_line.ts";
import { addGrant, nextGrantMs } from "./rate.ts";
import { ReadyTasks } from "./ready_tasks.ts";
import { type Claim, parseTaskName, placementOf, rateKey, type Suspicion } from "./records.ts";
import type { Pace } from "./room.ts";
import { isOlder, type Task, type TaskStatus } from "./task.ts";

const DEFAULT_POLICY: QueuePolicy = Object.freeze({});
const later = (a: Task, b: Task): Task => isOlder(a, b) ? b : a;
const isFreeSooner = (a: KeyLine, b: KeyLine): boolean => a.throttledUntilMs! < b.throttledUntilMs!;

/** The tasks of one queue in one partition, indexed by name and by status. */
export class TaskIndex {
  static readonly blank: object = /* @__PURE__ */ blankOf(this);
  readonly queue: string;
  readonly tasks: Map<string, Task> = new Map();
  /** The active tasks of each session. */
  readonly active: Map<number, Set<Task>> = new Map();
  readonly ready: ReadyTasks = new ReadyTasks();
  /**
   * The ready tasks that are suspects. They are not in `ready`, so ordinary claims never meet them.
   */
  readonly suspects: ReadyTasks = new ReadyTasks();
  /** The total size of the tasks' names and data. */
  bytes: number = 0;
  policy: QueuePolicy = DEFAULT_POLICY;
  /** Limits the claims. It is set only while a member's memory is nearly exhausted. */
  pace: Pace | undefined;
  readonly #read: (key: string) => string | null;
  readonly #delayed = new Heap(isOlder);
  readonly #failed = new Heap(isOlder);
  /** The throttled keys: those that have a task to start, but have reached their rate limit. */
  readonly #throttled = new Heap(isFreeSooner);
  readonly #lines = new Map<string, KeyLine>();
  /**
   * The tasks that have a key, by id. Nearly every id has just one task, which then needs no set.
   */
  readonly #byId = new Map<string, Task | Set<Task>>();
  /**
   * Caches {@link latestFailed}. It is unset until that is read, and again once the task has left.
   */
  #latestFailed: Task | undefined;
  #activeCount = 0;
  #isPaused = false;
  /**
   * The wall time of the last {@link promote}. Rate limits and the pace are judged at this time.
   */
  #wallMs: number;

  /** @param read Reads a key at the end of the log. */
  constructor(queue: string, read: (key: string) => string | null) {
    this.queue = queue;
    this.#read = read;
    this.#wallMs = 0;
  }

  get counts(): TaskCounts {
    const [delayed, active, failed] = [this.#delayed.size, this.#activeCount, this.#failed.size];
    return { waiting: this.tasks.size - delayed - active - failed, delayed, active, failed };
  }

  /** Returns the task that a claim with this scope gets next, if there is any. */
  next(scope?: ClaimScope): Task | undefined {
    if (this.#isPaused || this.#isHeld) return undefined;
    if (scope === "ordinary") return this.ready.first;
    const suspect = this.suspects.first;
    if (scope === undefined) return suspect ?? this.ready.first;
    return scope === "alone" || suspect?.suspicion !== "alone" ? suspect : undefined;
  }

  get backlog(): Backlog {
    const next = this.next();
    if (next === undefined) return [0, 0];
    if (!next.isSuspect) return this.ready.backlog;
    const areOnly = this.ready.first === undefined;
    const [count, sinceMs, priority = 0, kinds = KEYLESS] = this.#readyOf(areOnly).backlog;
    return [count, sinceMs, priority, kinds, areOnly ? "only" : "also"];
  }

  /** The wall time at which {@link promote} next has work. */
  get nextDueMs(): number {
    return Math.min(
      this.#delayed.first?.timeMs ?? Infinity,
      this.#throttled.first?.throttledUntilMs ?? Infinity,
      this.#isHeld ? this.pace!.heldUntilMs : Infinity,
    );
  }

  get #isHeld(): boolean {
    return this.pace !== undefined && this.pace.heldUntilMs > this.#wallMs;
  }

  get oldestFailed(): Task | undefined {
    return this.#failed.first;
  }

  get latestFailed(): Task | undefined {
    return this.#latestFailed ??= this.#failed.first && this.#failed.items.reduce(later);
  }

  /** The wall time at which the retention of {@link oldestFailed} ends. */
  get nextExpiryMs(): number {
    return (this.#failed.first?.timeMs ?? Infinity) + (this.policy.keepFailedMs ?? Infinity);
  }

  /**
   * Applies the queue's policy and pause. If the concurrency is lowered, the active tasks beyond it
   * keep running.
   */
  configure(record: QueueRecord | undefined): void {
    const before = this.policy;
    const { concurrency, ordered, rate } = this.policy = record?.policy ?? DEFAULT_POLICY;
    this.#isPaused = record?.paused === true;
    if (
      concurrency === before.concurrency && rate?.limit === before.rate?.limit &&
      rate?.windowMs === before.rate?.windowMs && ordered === before.ordered
    ) return;
    for (const line of this.#lines.values()) {
      line.setOrdered(ordered ?? true);
      this.#schedule(line);
    }
  }

  /** Yields the tasks with an id, whatever their keys. */
  *withId(id: string): Generator<Task> {
    const [keyless, keyed] = [this.tasks.get(id), this.#byId.get(id)];
    if (keyless !== undefined) yield keyless;
    if (keyed !== undefined) yield* keyed instanceof Set ? keyed : [keyed];
  }

  /** Adds a task. The tasks of one key must be added in the order of their sequence numbers. */
  add(task: Task): void {
    this.tasks.set(task.name, task);
    this.bytes += task.bytes;
    if (task.hasKey) {
      const { id } = parseTaskName(task.name);
      const others = this.#byId.get(id);
      if (others instanceof Set) others.add(task);
      else this.#byId.set(id, others === undefined ? task : new Set([others, task]));
      if (task.status !== "failed") this.#joinLine(task);
    }
    this.#enter(task);
  }

  delete(task: Task): void {
    this.#leave(task);
    this.tasks.delete(task.name);
    this.bytes -= task.bytes;
    if (!task.hasKey) return;
    this.#leaveLine(task);
    const { id } = parseTaskName(task.name);
    const same = this.#byId.get(id);
    if (!(same instanceof Set) || (same.delete(task) && same.size === 0)) this.#byId.delete(id);
  }

  /** Makes {@link next} active, and counts that against the rate of its key. */
  start(task: Task, claim: Claim): void {
    const { line } = task, { rate } = this.policy;
    assert(task.status === "waiting", "only a waiting task is claimed");
    this.#leave(task);
    this.#readyOf(task.isSuspect).areKeysNext = line === undefined;
    if (line !== undefined) {
      if (!task.isStarted) line.unlink(task);
      task.isStarted = true;
      if (rate !== undefined) addGrant(line.grants!, rate, this.#wallMs);
    }
    task.status = "active";
    task.claim = claim;
    this.#enter(task);
  }

  /**
   * Changes a task's status, and ends any claim on it. The task keeps its place in the line of its
   * key until it fails permanently. If it is retried after that, it joins the line at the end.
   */
  move(
    task: Task,
    status: Exclude<TaskStatus, "active">,
    timeMs: number,
    suspicion?: Suspicion,
  ): void {
    this.#leave(task);
    if (status === "failed") this.#leaveLine(task);
    if (task.status === "failed" && task.hasKey) this.#joinLine(task);
    task.status = status;
    task.timeMs = timeMs;
    task.claim = undefined;
    task.suspicion = suspicion;
    this.#enter(task);
  }

  /** Gives a task the size and the priority of the add that replaces it. */
  amend(task: Task, bytes: number, priority: number): void {
    this.#leave(task);
    this.bytes += bytes - task.bytes;
    task.bytes = bytes;
    task.priority = priority;
    this.#enter(task);
  }

  /**
   * Promotes the delayed tasks that are due to waiting, and lets throttled keys offer a task again,
   * at most `limit` of each. It writes nothing, since a new leader derives the same from the stored
   * times.
   */
  promote(wallMs: number, limit: number): void {
    const delayed = this.#delayed, throttled = this.#throttled;
    this.#wallMs = wallMs;
    for (let left = limit; left > 0 && delayed.first && delayed.first.timeMs <= wallMs; left--) {
      this.move(delayed.first, "waiting", delayed.first.timeMs, delayed.first.suspicion);
    }
    while (limit-- > 0 && throttled.first && throttled.first.throttledUntilMs! <= wallMs) {
      this.#schedule(throttled.first);
    }
  }

  #enter(task: Task): void {
    const { line, status } = task;
    if (status === "delayed") this.#delayed.add(task);
    else if (status === "failed") {
      this.#failed.add(task);
      this.#latestFailed &&= later(this.#latestFailed, task);
    } else if (status === "active") {
      const session = task.claim![0];
      this.active.set(session, (this.active.get(session) ?? new Set()).add(task));
      this.#activeCount++;
    } else if (line === undefined) this.#readyOf(task.isSuspect).add(task);
    if (line === undefined) return;
    line.enter(task);
    this.#schedule(line);
  }

  #leave(task: Task): void {
    const { line, status } = task;
    if (status === "delayed") this.#delayed.delete(task);
    else if (status === "failed") {
      this.#failed.delete(task);
      if (task === this.#latestFailed) this.#latestFailed = undefined;
    } else if (status === "active") {
      const session = task.claim![0];
      const tasks = this.active.get(session)!;
      if (tasks.delete(task) && tasks.size === 0) this.active.delete(session);
      this.#activeCount--;
    } else if (line === undefined) this.#readyOf(task.isSuspect).delete(task);
    line?.leave(task);
  }

  #joinLine(task: Task): void {
    const key = placementOf(task.name);
    let line = this.#lines.get(key);
    if (line === undefined) {
      this.#lines.set(key, line = new KeyLine(key, this.policy.ordered ?? true));
    }
    task.line = line;
    line.size++;
    if (!task.isStarted) line.link(task);
  }

  #leaveLine(task: Task): void {
    const { line } = task;
    if (line === undefined) return;
    if (!task.isStarted) line.unlink(task);
    task.line = undefined;
    task.isStarted = false;
    if (--line.size === 0) this.#lines.delete(line.key);
    this.#schedule(line);
  }

  #readyOf(isSuspect: boolean): ReadyTasks {
    return isSuspect ? this.suspects : this.ready;
  }

  #offer(line: KeyLine, task: Task | undefined): void {
    const isSuspect = task?.isSuspect === true;
    if (isSuspect !== line.offersSuspect) this.#readyOf(line.offersSuspect).offer(line, undefined);
    line.offersSuspect = isSuspect;
    this.#readyOf(isSuspect).offer(line, task);
  }

  /**
   * Lists a key among the ready keys, the throttled keys or neither. It runs after each change of
   * the key's line, so a claim never has to pass over a blocked key.
   */
  #schedule(line: KeyLine): void {
    const { concurrency = 1, rate } = this.policy;
    const task = line.candidate(concurrency);
    if (line.throttledUntilMs !== undefined) this.#throttled.delete(line);
    line.throttledUntilMs = undefined;
    if (task === undefined || rate === undefined) return this.#offer(line, task);
    line.grants ??= JSON.parse(this.#read(rateKey(this.queue, line.key)) ?? "[]");
    const untilMs = nextGrantMs(line.grants!, rate);
    if (untilMs <= this.#wallMs) return this.#offer(line, task);
    this.#offer(line, undefined);
    line.throttledUntilMs = untilMs;
    this.#throttled.add(line);
  }
}
