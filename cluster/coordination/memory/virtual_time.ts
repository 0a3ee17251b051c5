/**
 * Virtual time, which advances whenever no work is pending.
 *
 * @module
 */
import timers from "node:timers";
import { EventHeap, type Scheduled } from "../../../kit/pure/event_heap.ts";

/** The real ones, taken before a test can install fake timers. Jest replaces only the globals. */
const { clearTimeout, setImmediate, setTimeout } = timers;

/** More events than this at one instant indicate an endless loop. */
const MAX_EVENTS_PER_INSTANT = 100_000;
/** Real milliseconds after which held work counts as hanging. */
const MAX_HOLD_MS = 250;

/** An event scheduler. All immediate work completes before time advances. */
export class VirtualTime {
  readonly #events = new EventHeap();
  #soon: (() => void)[] = [];
  #nowMs = 0;
  /** Callers for which time is advancing. */
  readonly #waiting = new Set<(error: unknown) => void>();
  /** Calls of `advance` that end with this instant. */
  readonly #due: (() => void)[] = [];
  readonly #held = new Set<unknown>();
  readonly #awaited: Promise<unknown>[] = [];
  #released: () => void = () => {};
  #running = false;
  /** Checks invariants after every instant. If it throws, the run ends. */
  afterEach: (() => void) | undefined;
  /** More turns than this at one instant end the run. Applications may need any number. */
  maxTurnsPerInstant: number = Infinity;

  /** Milliseconds since the beginning. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /** Calls `run` at an instant, not before the present one is over. */
  at(ms: number, run: () => void): Scheduled {
    return this.#events.add(Math.max(ms, this.#nowMs), { run });
  }

  /** Cancels a scheduled event. */
  cancel(event: Scheduled): void {
    this.#events.cancel(event);
  }

  /** Calls `run` in a later turn of this instant. */
  defer(run: () => void): void {
    this.#soon.push(run);
  }

  /** Advances time by `ms`. @throws What `afterEach` or an event throws. */
  advance(ms: number): Promise<void> {
    return this.#passWhile(
      new Promise((resolve) => this.at(this.#nowMs + ms, () => this.#due.push(resolve))),
    );
  }

  /** Lets time pass until a promise settles. */
  during<T>(promise: Promise<T>): Promise<T> {
    this.#release(); // the caller may be the work that holds time
    return this.#passWhile(promise);
  }

  #passWhile<T>(promise: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#waiting.add(reject);
      promise.finally(() => this.#waiting.delete(reject)).then(resolve, reject);
      if (!this.#running) void this.#run();
    });
  }

  /** Stops time during real work, until that ends, waits for virtual time or times out. */
  hold(work: PromiseLike<unknown>): void {
    const done = () => {
      if (this.#held.delete(work) && this.#held.size === 0) this.#release();
    };
    this.#held.add(work);
    work.then(done, done);
  }

  /** Stops time until work ends that never waits for virtual time. */
  holdUntil(work: Promise<unknown>): void {
    this.#awaited.push(work);
  }

  #release(): void {
    this.#held.clear();
    this.#released();
  }

  /** One loop serves all waiting callers. */
  async #run(): Promise<void> {
    this.#running = true;
    try {
      await this.#settle();
      while (this.#waiting.size > 0) await this.#play();
    } catch (error) {
      for (const reject of this.#waiting) reject(error);
      this.#waiting.clear();
    } finally {
      this.#running = false;
    }
  }

  /** Plays the next instant. */
  async #play(): Promise<void> {
    let task = this.#events.take(Infinity);
    // No timer is pending, so the caller is waiting for a real event.
    if (task === undefined) return await this.#settle();
    this.#nowMs = this.#events.at;
    for (let count = 0; task !== undefined; task = this.#events.take(this.#nowMs)) {
      if (++count > MAX_EVENTS_PER_INSTANT) {
        throw new Error("Virtual time cannot advance: a timer keeps firing without delay");
      }
      task.run();
    }
    await this.#settle();
    this.afterEach?.();
    if (this.#due.length === 0) return;
    for (const resolve of this.#due.splice(0)) resolve();
    await this.#settle();
  }

  /** Runs all immediate work. */
  async #settle(): Promise<void> {
    let turns = 0;
    do {
      if (++turns > this.maxTurnsPerInstant) {
        throw new Error("Virtual time cannot advance: work keeps deferring more work");
      }
      const soon = this.#soon;
      this.#soon = [];
      for (const run of soon) run();
      await turn();
      while (this.#awaited.length > 0) {
        await Promise.allSettled(this.#awaited.splice(0));
        await turn();
      }
      while (this.#held.size > 0) {
        const timer = setTimeout(() => this.#release(), MAX_HOLD_MS);
        await new Promise<void>((resolve) => this.#released = resolve);
        clearTimeout(timer);
        await turn();
      }
    } while (this.#soon.length > 0);
  }
}

/** One turn of the event loop: all promises that can settle do. */
function turn(): Promise<void> {
  return new Promise((resolve) => void setImmediate(resolve));
}
