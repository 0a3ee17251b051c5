import type { Clock } from "../../../../kit/clock.ts";
import { MAX_REQUESTS, MIB } from "../limits.ts";
import type { PendingRequest } from "./pending.ts";

const MAX_WAITING_BYTES = 16 * MIB;

/** The requests that wait at a gateway for the owner of one partition. */
export class RequestQueue {
  readonly #clock: Clock;
  readonly #requests = new Set<PendingRequest>();
  /** Those that an owner has returned. Its limits apply to them, not those of this queue. */
  readonly #returned = new Set<PendingRequest>();
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#requests.size;
  }

  /** The number of requests that an owner has returned. */
  get backlog(): number {
    return this.#returned.size;
  }

  /** Adds a new request. Returns `false` if the queue is full. */
  add(pending: PendingRequest): boolean {
    const count = this.size - this.backlog;
    if (count >= MAX_REQUESTS || this.#bytes + pending.bytes > MAX_WAITING_BYTES) return false;
    this.#insert(pending);
    this.#bytes += pending.bytes;
    return true;
  }

  /** Adds a request that was admitted earlier, regardless of the limits. */
  requeue(pending: PendingRequest): void {
    this.#insert(pending);
    this.#returned.add(pending);
  }

  delete(pending: PendingRequest): void {
    if (this.#requests.delete(pending) && !this.#returned.delete(pending)) {
      this.#bytes -= pending.bytes;
    }
  }

  /** Removes and returns the matching requests, in submission order. */
  take(predicate: (pending: PendingRequest) => boolean = () => true): readonly PendingRequest[] {
    const taken = [...this.#requests].filter(predicate).sort((a, b) => a.order - b.order);
    for (const pending of taken) this.delete(pending);
    return taken;
  }

  #insert(pending: PendingRequest): void {
    pending.queuedAtMs ??= this.#clock.now();
    this.#requests.add(pending);
  }
}
