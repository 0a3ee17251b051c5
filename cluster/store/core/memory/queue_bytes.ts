import { queueOf } from "../keys.ts";
import type { QueueUsage, SharedBytes } from "./usage.ts";

interface Counter {
  readonly queue: string;
  readonly shared: SharedBytes;
  bytes: number;
}

/** Counts the memory of each queue in one replica. Consecutive writes of a queue need no lookup. */
export class QueueBytes {
  readonly #usage: QueueUsage;
  readonly #counters = new Map<string, Counter>();
  /** The only counter that is kept at 0. */
  #last: Counter | undefined;

  constructor(usage: QueueUsage) {
    this.#usage = usage;
  }

  get all(): Iterable<{ readonly queue: string; readonly bytes: number }> {
    return this.#counters.values();
  }

  /** @param namespace That of the key, in which `]\0` and the queue follow it. */
  add(namespace: string, key: string, bytes: number): void {
    const last = this.#last, start = namespace.length + 2;
    const isLast = last !== undefined && key.charCodeAt(start + last.queue.length) === 0 &&
      key.startsWith(last.queue, start);
    const counter = isLast ? last : this.#select(queueOf(key));
    counter.bytes += bytes;
    counter.shared.bytes += bytes;
  }

  bytesOf(queue: string): number {
    return this.#counters.get(queue)?.bytes ?? 0;
  }

  clear(): void {
    for (const counter of this.#counters.values()) this.#close(counter);
    this.#last = undefined;
  }

  #select(queue: string): Counter {
    if (this.#last?.bytes === 0) this.#close(this.#last);
    this.#last = this.#counters.get(queue) ??
      { queue, shared: this.#usage.open(queue), bytes: 0 };
    this.#counters.set(queue, this.#last);
    return this.#last;
  }

  #close({ queue, shared, bytes }: Counter): void {
    shared.bytes -= bytes;
    this.#counters.delete(queue);
    this.#usage.close(queue);
  }
}
