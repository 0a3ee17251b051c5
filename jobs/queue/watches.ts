import type { Clock } from "../../kit/clock.ts";
import { Timeouts } from "../timeouts.ts";
import type { TaskIndex } from "./core/task_index.ts";
import type { Ready, Watch } from "./method.ts";

/** If the worker that was woken has not claimed everything by then, all others are woken. */
const WAKE_ALL_MS = 10;
const MAX_WATCHES = 65_536;

interface Pending {
  readonly version: number;
  readonly respond: () => void;
}

interface Announced {
  /** Raised when the partition gets tasks, a higher priority, or another kind of task. */
  readonly version: number;
  readonly index: TaskIndex;
  priority: number;
  kinds: number;
  hasSuspects: boolean;
}

interface QueueWatches {
  /** The partitions with tasks to claim. */
  readonly ready: Map<number, Announced>;
  /** The longest waiting first, so that idle workers take turns. */
  readonly pending: Set<Pending>;
  cancelWakeAll: (() => void) | undefined;
}

/** Tells workers which of this member's partitions have tasks to claim. */
export class Watches {
  readonly #clock: Clock;
  readonly #timeouts: Timeouts;
  readonly #timeoutMs: number;
  readonly #queues = new Map<string, QueueWatches>();
  #version = 0;
  #size = 0;

  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeouts = new Timeouts(clock);
    this.#timeoutMs = timeoutMs;
  }

  watch({ queue, version }: Watch): Promise<Ready | null> {
    if (this.#size >= MAX_WATCHES) return Promise.resolve(null);
    const watches = this.#open(queue);
    return new Promise((resolve) => {
      const respond = () => {
        cancel();
        this.#size--;
        watches.pending.delete(pending);
        resolve({ version: this.#version, partitions: newerThan(watches, version) });
        this.#prune(queue, watches);
      };
      const pending = { version, respond };
      const cancel = this.#timeouts.add(this.#timeoutMs, respond);
      this.#size++;
      watches.pending.add(pending);
      if (hasNewerThan(watches, version)) respond();
    });
  }

  /** Call after each change of a queue's tasks. `undefined`: this member leads none in that partition. */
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
    watches.ready.set(partition, { version: ++this.#version, index, priority, kinds, hasSuspects });
    watches.pending.values().next().value?.respond();
    if (watches.pending.size === 0) return;
    watches.cancelWakeAll ??= this.#clock.setTimer(WAKE_ALL_MS, () => {
      watches.cancelWakeAll = undefined;
      for (const { version, respond } of watches.pending) {
        if (hasNewerThan(watches, version)) respond();
      }
    });
  }

  close(): void {
    this.#timeouts.close();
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
  for (const { version } of ready.values()) if (version > known) return true;
  return false;
}

function newerThan({ ready }: QueueWatches, known: number): Ready["partitions"] {
  const partitions: Ready["partitions"][number][] = [];
  for (const [partition, { version, index }] of ready) {
    if (version > known) partitions.push([partition, index.backlog]);
  }
  return partitions;
}
