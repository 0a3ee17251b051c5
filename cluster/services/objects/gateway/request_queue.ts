import type { Clock } from "../../../../kit/clock.ts";
import { MAX_HELD_BYTES, MAX_HELD_REQUESTS, MAX_REQUESTS, MIB } from "../limits.ts";
import { PendingCall, type PendingRequest } from "./pending.ts";

const MAX_WAITING_BYTES = 16 * MIB;

/** The requests that wait at a gateway for the owner of one partition. */
export class RequestQueue {
  readonly #clock: Clock;
  readonly #requests = new Set<PendingRequest>();
  /** Those that an owner has returned. Its limits apply to them, not those of this queue. */
  readonly #returned = new Set<PendingRequest>();
  /** What is left for new requests. Calls have more, since one object's window must not fill it. */
  readonly #callRoom = { count: MAX_HELD_REQUESTS, bytes: MAX_HELD_BYTES };
  readonly #otherRoom = { count: MAX_REQUESTS, bytes: MAX_WAITING_BYTES };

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
    const room = this.#roomOf(pending);
    if (room.count === 0 || pending.bytes > room.bytes) return false;
    this.#insert(pending);
    room.count--;
    room.bytes -= pending.bytes;
    return true;
  }

  /** Adds a request that was admitted earlier, regardless of the limits. */
  requeue(pending: PendingRequest): void {
    this.#insert(pending);
    this.#returned.add(pending);
  }

  delete(pending: PendingRequest): void {
    if (this.#requests.delete(pending) && !this.#returned.delete(pending)) {
      const room = this.#roomOf(pending);
      room.count++;
      room.bytes += pending.bytes;
    }
  }

  /** Removes and returns the matching requests, in submission order. */
  take(predicate: (pending: PendingRequest) => boolean = () => true): readonly PendingRequest[] {
    const taken = [...this.#requests].filter(predicate).sort((a, b) => a.order - b.order);
    for (const pending of taken) this.delete(pending);
    return taken;
  }

  #roomOf(pending: PendingRequest): { count: number; bytes: number } {
    return pending instanceof PendingCall ? this.#callRoom : this.#otherRoom;
  }

  #insert(pending: PendingRequest): void {
    pending.queuedAtMs ??= this.#clock.now();
    this.#requests.add(pending);
  }
}
