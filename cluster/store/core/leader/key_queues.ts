import type { RequestId } from "../change.ts";

const MAX_QUEUED = 4_096;

interface Reservation {
  readonly owner: RequestId | undefined;
  readonly forMs: number;
  untilMs: number;
}

/**
 * Keys that are reserved for one caller, and the requests that wait for them in arrival order.
 * Reservations only make progress fair: no guarantee depends on them.
 */
export class KeyQueues<Request> {
  readonly #keys = new Map<string, Reservation & { readonly queue: Request[] }>();
  #queued = 0;

  get size(): number {
    return this.#keys.size;
  }

  /** Whether the key is reserved for a request other than this one. */
  blocks(key: string, request: RequestId): boolean {
    if (this.#keys.size === 0) return false;
    const owner = this.#keys.get(key)?.owner;
    return owner !== undefined && (owner[0] !== request[0] || owner[1] !== request[1]);
  }

  /** Does nothing if the key is reserved already. */
  reserve(key: string, owner: RequestId | undefined, forMs: number, nowMs: number): void {
    if (!this.#keys.has(key)) {
      this.#keys.set(key, { owner, forMs, untilMs: nowMs + forMs, queue: [] });
    }
  }

  /** Queues a request for a reserved key. Returns false when too many wait. */
  enqueue(key: string, request: Request): boolean {
    if (this.#queued >= MAX_QUEUED) return false;
    this.#queued++;
    this.#keys.get(key)!.queue.push(request);
    return true;
  }

  /** Ends a reservation, and returns the requests that waited. */
  release(key: string): readonly Request[] {
    const queue = this.#keys.get(key)?.queue ?? [];
    this.#keys.delete(key);
    this.#queued -= queue.length;
    return queue;
  }

  /** Ends overdue reservations. Time does not count while an owner still waits for the key's value. */
  expire(nowMs: number, isPending: (key: string) => boolean): readonly Request[] {
    return [...this.#keys].flatMap(([key, reservation]) => {
      const { owner, forMs } = reservation;
      if (owner !== undefined && isPending(key)) reservation.untilMs = nowMs + forMs;
      return nowMs < reservation.untilMs ? [] : this.release(key);
    });
  }
}
