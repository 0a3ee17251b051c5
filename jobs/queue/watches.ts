import type { Clock } from "../../kit/clock.ts";
import type { TaskIndex } from "./core/task_index.ts";
import type { Ready, Watch } from "./method.ts";

/** If the worker that was woken has not claimed everything by then, all others are woken. */
const WAKE_ALL_MS = 10;
const MAX_WATCHES = 65_536;
/** Below the timeouts of a client's stream and of its relay, whatever the members' lease. */
export const MAX_WATCH_MS = 4_000;

interface Pending {
  readonly queue: string;
  readonly watches: QueueWatches;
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
  readonly #timeoutMs: number;
  readonly #queues = new Map<string, QueueWatches>();
  /** Each responds to one request. */
  readonly #requests = new Set<() => void>();
  #cancelTimeout: (() => void) | undefined;
  #version = 0;
  #size = 0;

  constructor(clock: Clock, leaseMs: number) {
    this.#clock = clock;
    this.#timeoutMs = Math.min(leaseMs, MAX_WATCH_MS);
  }

  watch({ queue, version, others }: Watch): Promise<Ready | null> {
    const wanted = [[queue, version] as const, ...others ?? []];
    if (this.#size + wanted.length > MAX_WATCHES) return Promise.resolve(null);
    return new Promise((resolve) => {
      const respond = () => {
        this.#requests.delete(respond);
        this.#size -= all.length;
        const [partitions, ...rest] = all.map((pending) => {
          const { queue, watches, version } = pending;
          watches.pending.delete(pending);
          this.#prune(queue, watches);
          return newerThan(watches, version);
        });
        resolve({
          version: this.#version,
          partitions: partitions!,
          ...others && { others: [...rest.entries()].filter(([, { length }]) => length > 0) },
        });
      };
      const all = wanted.map(([queue, version]) => {
        const pending = { queue, watches: this.#open(queue), version, respond };
        pending.watches.pending.add(pending);
        return pending;
      });
      this.#size += all.length;
      this.#requests.add(respond);
      if (all.some(({ watches, version }) => hasNewerThan(watches, version))) respond();
      else this.#cancelTimeout ??= this.#clock.setTimer(this.#timeoutMs, this.#respondToAll);
    });
  }

  /** All requests time out together, so that their senders can repeat them as one. */
  readonly #respondToAll = (): void => {
    this.#cancelTimeout = undefined;
    for (const respond of this.#requests) respond();
  };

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
    this.#cancelTimeout?.();
    this.#respondToAll();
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
