/**
 * Bounds the `close` handlers of the sockets that the library has closed itself. A failover or a lost
 * gateway closes thousands at once, of one object or of many.
 *
 * @module
 */
import type { Clock } from "../../../../kit/clock.ts";

const MAX_RUNNING = 256;
/** A slower handler frees its place, since it may wait for another, or for its client to return. */
const MAX_PLACE_MS = 1_000;

/** A `close` event that has not been dispatched. */
export interface Close {
  /** Dispatches it. It calls the idempotent `free` when it has ended. */
  start(free: () => void): void;
  readonly partition: object;
  readonly slot: object;
}

interface Services {
  readonly clock: Clock;
  readonly defer: (act: () => void) => void;
  readonly ticking: Set<{ tick(nowMs: number): void }>;
}

/** The closes of one member, object by object. A socket's close waits here, so it activates no object. */
export class CloseQueue {
  readonly #services: Services;
  /** By slot. Each set has a close. */
  readonly #waiting = new Map<object, Set<Close>>();
  /** The slots among those for which a new socket waits. */
  readonly #urgent = new Set<object>();
  /** When each began, the oldest first. */
  readonly #running = new Map<Close, number>();
  #isStartDue = false;

  constructor(services: Services) {
    this.#services = services;
  }

  add(close: Close): void {
    this.#services.ticking.add(this);
    if (this.#waiting.size === 0 && this.#running.size < MAX_RUNNING) this.#start(close);
    else this.#waiting.set(close.slot, (this.#waiting.get(close.slot) ?? new Set()).add(close));
  }

  /** Puts an object's closes before those that nobody waits for. */
  prefer(slot: object): void {
    if (this.#waiting.has(slot)) this.#urgent.add(slot);
  }

  /** Starts all closes of a partition that cannot wait for them any longer. */
  flush(partition: object): void {
    for (const closes of this.#waiting.values()) {
      for (const close of closes) if (close.partition === partition) this.#start(close);
    }
  }

  tick(nowMs: number): void {
    for (const [close, sinceMs] of this.#running) {
      if (nowMs - sinceMs < MAX_PLACE_MS) break;
      this.#running.delete(close);
    }
    this.#fill();
    if (this.#waiting.size + this.#running.size === 0) this.#services.ticking.delete(this);
  }

  #start(close: Close): void {
    const closes = this.#waiting.get(close.slot);
    if (closes?.delete(close) && closes.size === 0) {
      this.#waiting.delete(close.slot);
      this.#urgent.delete(close.slot);
    }
    this.#running.set(close, this.#services.clock.now());
    close.start(() => this.#running.delete(close) && this.#fillSoon());
  }

  /** Not at once, since the caller is in the middle of an output, which must not run handlers. */
  #fillSoon(): void {
    if (this.#isStartDue || this.#waiting.size === 0) return;
    this.#isStartDue = true;
    this.#services.defer(() => {
      this.#isStartDue = false;
      this.#fill();
    });
  }

  /** A close that ends at once leaves its place to the next turn. */
  #fill(): void {
    let room = MAX_RUNNING - this.#running.size;
    for (const slots of [this.#urgent, this.#waiting.keys()]) {
      for (const slot of slots) {
        for (const close of this.#waiting.get(slot) ?? []) {
          if (room-- <= 0) return;
          this.#start(close);
        }
      }
    }
  }
}
