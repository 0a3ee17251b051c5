/**
 * The manual clock of unit tests. Whole clusters run on `VirtualTime`, which ships with `memory()`
 * and advances by itself.
 *
 * @module
 */
import { setImmediate } from "node:timers";
import type { Clock } from "../../kit/clock.ts";
import { EventHeap, type Task } from "../../kit/pure/event_heap.ts";

/** More timers than this at one instant indicate an endless loop. */
const MAX_TIMERS_PER_INSTANT = 100_000;

/** Waits for two turns of the event loop, so that work that needs no timer completes. */
export function settle(): Promise<void> {
  return new Promise((resolve) => void setImmediate(() => setImmediate(() => resolve())));
}

/** A clock that advances only on request. Timers with equal deadlines fire in creation order. */
export class VirtualClock implements Clock {
  readonly #timers = new EventHeap();
  #nowMs: number;

  constructor(startMs: number = 1_000) {
    this.#nowMs = startMs;
  }

  now(): number {
    return this.#nowMs;
  }

  setTimer(afterMs: number, fire: () => void): () => void {
    return this.at(this.#nowMs + afterMs, fire);
  }

  /** Like `setTimer()`, with an absolute time. */
  at(atMs: number, run: () => void): () => void {
    const timer = this.#timers.add(Math.max(atMs, this.#nowMs), { run });
    return () => this.#timers.cancel(timer);
  }

  /** The number of pending timers. */
  get pending(): number {
    return this.#timers.size;
  }

  /**
   * Advances to the next deadline and fires its timers, except those that they set.
   *
   * @returns `false` if no timer is due by `endMs`.
   */
  fireInstant(endMs: number): boolean {
    const first = this.#take(endMs);
    if (first === undefined) return false;
    let isDone = false;
    this.setTimer(0, () => isDone = true);
    first.run();
    while (!isDone) this.#fireNext(Infinity);
    return true;
  }

  /** Advances synchronously, firing the timers that become due. */
  run(ms: number): void {
    const endMs = this.#nowMs + ms;
    for (let fired = 0, lastMs = NaN; this.#fireNext(endMs); lastMs = this.#nowMs) {
      fired = this.#nowMs === lastMs ? fired + 1 : 0;
      if (fired > MAX_TIMERS_PER_INSTANT) throw new Error("A timer keeps firing without delay");
    }
    this.#nowMs = Math.max(this.#nowMs, endMs);
  }

  /** Like `run()`, but lets promises settle before and after each timer. */
  async advance(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    do await settle(); while (this.#fireNext(endMs));
    this.#nowMs = Math.max(this.#nowMs, endMs);
  }

  /** Advances without firing timers, as when the event loop is blocked. */
  stall(ms: number): void {
    this.#nowMs += ms;
  }

  /** Advances in steps until `condition` holds or `withinMs` have passed. @returns Whether it holds. */
  async until(condition: () => boolean, withinMs: number, stepMs = 50): Promise<boolean> {
    await settle();
    for (let passed = 0; passed < withinMs && !condition(); passed += stepMs) {
      await this.advance(stepMs);
    }
    return condition();
  }

  #fireNext(endMs: number): boolean {
    const timer = this.#take(endMs);
    timer?.run();
    return timer !== undefined;
  }

  #take(endMs: number): Task | undefined {
    const timer = this.#timers.take(endMs);
    if (timer !== undefined) this.#nowMs = Math.max(this.#nowMs, this.#timers.at);
    return timer;
  }
}
