import type { Clock } from "../../kit/clock.ts";
import { MAX_REQUESTS, MIB } from "../limits.ts";
import type { Pending } from "./pending.ts";

const MAX_WAITING_BYTES = 16 * MIB;

/** The requests that wait at a gateway for the owner of one partition. */
export class RequestQueue {
  readonly #clock: Clock;
  readonly #requests = new Set<Pending>();
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#requests.size;
  }

  /** Adds a new request. Returns `false` if the queue is full. */
  add(pending: Pending): boolean {
    if (this.size >= MAX_REQUESTS || this.#bytes + pending.bytes > MAX_WAITING_BYTES) {
      return false;
    }
    this.requeue(pending);
    return true;
  }

  /** Adds a request that was admitted earlier, regardless of the limits. */
  requeue(pending: Pending): void {
    pending.queuedAtMs ??= this.#clock.now();
    this.#requests.add(pending);
    this.#bytes += pending.bytes;
  }

  delete(pending: Pending): void {
    if (this.#requests.delete(pending)) this.#bytes -= pending.bytes;
  }

  /** Removes and returns the matching requests, in submission order. */
  take(predicate: (pending: Pending) => boolean = () => true): readonly Pending[] {
    const taken = [...this.#requests].filter(predicate).sort((a, b) => a.order - b.order);
    for (const pending of taken) this.delete(pending);
    return taken;
  }
}
