/**
 * Activates objects that have sockets after a move or a failure. Their clients may only listen, so no
 * event would.
 *
 * @module
 */
import type { Clock } from "../../../../kit/clock.ts";
import { TICK_MS } from "../limits.ts";
import type { EventSink } from "./event.ts";

const MAX_WAKEUPS_PER_SECOND = 1_000;
const FIRST_RETRY_MS = 1_000;
const MAX_RETRY_MS = 30_000;

/** An object's slot, as the queue sees it. */
export interface Sleeper extends Pick<EventSink, "dispatch"> {
  /** Whether the object has sockets and no live activation, in a partition that is serving. */
  readonly needsWakeup: boolean;
}

/** The rate-limited queue of a member's objects that wait for such an activation. */
export class Wakeups {
  readonly #clock: Clock;
  readonly #dueMs = new Map<Sleeper, number>();
  readonly #lastRetries = new WeakMap<Sleeper, { atMs: number; delayMs: number }>();
  #countInTick = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Activates an object as soon as the rate allows, if it needs that. */
  add(slot: Sleeper): void {
    if (!slot.needsWakeup || this.#dueMs.has(slot)) return;
    if (this.#hasBudget) this.#wake(slot);
    else this.#dueMs.set(slot, -Infinity);
  }

  /** Activates an object that has failed, after a delay that doubles while it keeps failing. */
  retry(slot: Sleeper): void {
    if (!slot.needsWakeup || this.#dueMs.has(slot)) return;
    const atMs = this.#clock.now();
    const last = this.#lastRetries.get(slot);
    const isRepeated = last !== undefined && atMs - last.atMs < 2 * MAX_RETRY_MS;
    const delayMs = isRepeated ? Math.min(2 * last.delayMs, MAX_RETRY_MS) : FIRST_RETRY_MS;
    this.#lastRetries.set(slot, { atMs, delayMs });
    this.#dueMs.set(slot, atMs + delayMs);
  }

  tick(nowMs: number): void {
    this.#countInTick = 0;
    for (const [slot, dueMs] of this.#dueMs) {
      if (!this.#hasBudget) return;
      if (nowMs < dueMs) continue;
      this.#dueMs.delete(slot);
      this.add(slot);
    }
  }

  get #hasBudget(): boolean {
    return this.#countInTick < MAX_WAKEUPS_PER_SECOND * TICK_MS / 1_000;
  }

  #wake(slot: Sleeper): void {
    this.#countInTick++;
    const retry = () => this.retry(slot);
    slot.dispatch({
      chainStartMs: undefined,
      isRequest: true,
      run: () => {},
      complete: () => {},
      threw: retry,
      refuse: retry,
      lose: retry,
    });
  }
}
