import type { Clock } from "../../../../kit/clock.ts";
import type { TaskIndex } from "../core/task_index.ts";
import type { Ready, Watch } from "../caller/method.ts";

/**
 * A leader first tells only as many workers of a partition as it has ready tasks. Those may be busy
 * by then, so it tells all workers if tasks are still ready after one to two of these intervals.
 */
const WAKE_ALL_MS = 10;
const MAX_WATCHES = 65_536;
/**
 * A watch waits at most this long, whatever the members' lease. That is below the timeouts of a
 * client's stream and of its relay.
 */
export const MAX_WATCH_MS = 4_000;

/** One queue of a watch that waits for its response. */
interface Pending {
  readonly queue: string;
  readonly watches: QueueWatches;
  readonly version: number;
  readonly respond: () => void;
}

/** A partition in which a queue has ready tasks, and what workers have been told of it. */
interface Announced {
  /**
   * A watch hears of the partition only if it knows a lower version. The version rises when the
   * partition gets its first ready task, a higher priority, or another kind of task.
   */
  version: number;
  readonly index: TaskIndex;
  /**
   * The timer of {@link WAKE_ALL_MS} moves this from `new` to `due` to `open`. Until it is `open`,
   * no more workers are told of the partition than it has ready tasks.
   */
  stage: "new" | "due" | "open";
  toldWorkers: number;
  /**
   * Whether a response has left the partition out. That worker now knows a higher version, so the
   * partition needs a new one when it opens.
   */
  isWithheld: boolean;
  priority: number;
  kinds: number;
  hasSuspects: boolean;
}

interface QueueWatches {
  /** The partitions that have ready tasks. */
  readonly ready: Map<number, Announced>;
  /**
   * The watches in the order of their arrival. The first is woken first, so idle workers take
   * turns.
   */
  readonly pending: Set<Pending>;
  cancelWakeAll: (() => void) | undefined;
}

/**
 * Holds the workers' watches, and responds when a partition that this member leads has ready tasks.
 */
export class Watches {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  readonly #queues = new Map<string, QueueWatches>();
  /** The functions that respond to the waiting requests, each of which may watch several queues. */
  readonly #requests = new Set<(isTimeout?: boolean) => void>();
  #cancelTimeout: (() => void) | undefined;
  #version = 0;
  #size = 0;

  constructor(clock: Clock, leaseMs: number) {
    this.#clock = clock;
    this.#timeoutMs = Math.min(leaseMs, MAX_WATCH_MS);
  }

  watch({ queue, version, others }: Watch): Promise<Ready | null> {
    if (this.#size + 1 + (others?.length ?? 0) > MAX_WATCHES) return Promise.resolve(null);
    return new Promise((resolve) => {
      const all: Pending[] = [];
      const respond = (isTimeout = false) => {
        this.#requests.delete(respond);
        resolve(this.#finish(all, others !== undefined, isTimeout));
      };
      let hasNews = false;
      const add = (queue: string, version: number) => {
        const watches = this.#open(queue), pending = { queue, watches, version, respond };
        watches.pending.add(pending);
        all.push(pending);
        hasNews ||= hasNewerThan(watches, version);
      };
      add(queue, version);
      others?.forEach((other) => add(other[0], other[1]));
      this.#size += all.length;
      this.#requests.add(respond);
      if (hasNews) respond();
      else this.#cancelTimeout ??= this.#clock.setTimer(this.#timeoutMs, this.#timeOut);
    });
  }

  #finish(all: readonly Pending[], hasOthers: boolean, isTimeout: boolean): Ready {
    const others: [number, Ready["partitions"]][] = [];
    this.#size -= all.length;
    all.forEach((pending, i) => {
      const { queue, watches, version } = pending;
      watches.pending.delete(pending);
      // After a timeout, the same queues are about to be watched again.
      if (!isTimeout) this.#prune(queue, watches);
      if (i === 0 || watches.ready.size === 0) return;
      const partitions = offerNewerThan(watches, version);
      if (partitions.length > 0) others.push([i - 1, partitions]);
    });
    const partitions = offerNewerThan(all[0]!.watches, all[0]!.version);
    return { version: this.#version, partitions, ...hasOthers && { others } };
  }

  /** All requests time out together, so that their senders can repeat them as one. */
  readonly #timeOut = (): void => {
    this.#queues.forEach((watches, queue) => this.#prune(queue, watches));
    this.#cancelTimeout = this.#requests.size === 0
      ? undefined
      : this.#clock.setTimer(this.#timeoutMs, this.#timeOut);
    for (const respond of this.#requests) respond(true);
  };

  /**
   * Announces or withdraws a partition's ready tasks. Call it after each change of an index.
   *
   * @param index It is `undefined` if the queue has no tasks there, or the leadership has ended.
   */
  update(queue: string, partition: number, index: TaskIndex | undefined): void {
    const next = index?.next();
    if (index === undefined || next === undefined) {
      const watches = this.#queues.get(queue);
      if (watches?.ready.delete(partition)) this.#prune(queue, watches);
      return;
    }
    const watches = this.#open(queue);
    const known = watches.ready.get(partition), { kinds } = index.ready;
    const priority = index.ready.first?.priority ?? -Infinity, hasSuspects = next.isSuspect;
    if (
      known?.index === index && (known.hasSuspects || !hasSuspects) &&
      (priority < known.priority || (priority === known.priority && (kinds & ~known.kinds) === 0))
    ) {
      known.priority = priority;
      known.kinds = kinds;
      known.hasSuspects = hasSuspects;
      return;
    }
    watches.ready.set(partition, {
      version: ++this.#version,
      index,
      stage: known?.stage ?? (watches.cancelWakeAll === undefined ? "due" : "new"),
      toldWorkers: 0,
      isWithheld: false,
      priority,
      kinds,
      hasSuspects,
    });
    watches.pending.values().next().value?.respond();
    this.#wakeAllSoon(watches);
  }

  #wakeAllSoon(watches: QueueWatches): void {
    watches.cancelWakeAll ??= this.#clock.setTimer(WAKE_ALL_MS, () => {
      watches.cancelWakeAll = undefined;
      for (const announced of watches.ready.values()) {
        if (announced.stage === "new") {
          announced.stage = "due";
          this.#wakeAllSoon(watches);
        } else if (announced.stage === "due") {
          announced.stage = "open";
          if (announced.isWithheld) announced.version = ++this.#version;
        }
      }
      for (const { version, respond } of watches.pending) {
        if (hasNewerThan(watches, version)) respond();
      }
    });
  }

  close(): void {
    this.#cancelTimeout?.();
    for (const respond of this.#requests) respond();
    for (const { cancelWakeAll } of this.#queues.values()) cancelWakeAll?.();
  }

  #open(queue: string): QueueWatches {
    let watches = this.#queues.get(queue);
    if (watches === undefined) {
      watches = { ready: new Map(), pending: new Set(), cancelWakeAll: undefined };
      this.#queues.set(queue, watches);
    }
    return watches;
  }

  #prune(queue: string, { ready, pending, cancelWakeAll }: QueueWatches): void {
    if (ready.size + pending.size > 0) return;
    cancelWakeAll?.();
    this.#queues.delete(queue);
  }
}

function hasNewerThan({ ready }: QueueWatches, known: number): boolean {
  if (ready.size === 0) return false;
  for (const one of ready.values()) if (one.version > known && needsWorker(one)) return true;
  return false;
}

function needsWorker({ stage, toldWorkers, index }: Announced): boolean {
  if (stage === "open" || toldWorkers === 0) return true;
  const [count] = index.backlog;
  return toldWorkers < count;
}

function offerNewerThan({ ready }: QueueWatches, known: number): Ready["partitions"] {
  const partitions: Ready["partitions"][number][] = [];
  for (const [partition, announced] of ready) {
    if (announced.version <= known) continue;
    if (needsWorker(announced)) {
      announced.toldWorkers++;
      partitions.push([partition, announced.index.backlog]);
    } else announced.isWithheld = true;
  }
  return partitions;
}
