import type { Clock } from "../../kit/clock.ts";
import { MIB, MOST_REQUESTS } from "../limits.ts";
import type { Pending } from "./pending.ts";

const MOST_WAITING_BYTES = 16 * MIB;

/** The requests that wait at a gate for the owner of one partition. */
export class Waiting {
  readonly #clock: Clock;
  readonly #all = new Set<Pending>();
  #bytes = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#all.size;
  }

  /** Adds a new one. Returns whether there was room. */
  add(pending: Pending): boolean {
    if (this.size >= MOST_REQUESTS || this.#bytes + pending.bytes > MOST_WAITING_BYTES) {
      return false;
    }
    this.putBack(pending);
    return true;
  }

  /** Adds one that was let in before. */
  putBack(pending: Pending): void {
    pending.sinceMs ??= this.#clock.now();
    this.#all.add(pending);
    this.#bytes += pending.bytes;
  }

  delete(pending: Pending): void {
    if (this.#all.delete(pending)) this.#bytes -= pending.bytes;
  }

  /** Takes some out, in the order in which they were made. */
  take(which: (pending: Pending) => boolean = () => true): readonly Pending[] {
    const taken = [...this.#all].filter(which).sort((a, b) => a.order - b.order);
    for (const pending of taken) this.delete(pending);
    return taken;
  }
}
