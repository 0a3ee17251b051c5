/**
 * Time that passes when nothing is left to do.
 *
 * @module
 */
import { EventHeap, type Scheduled } from "../../kit/pure/event_heap.ts";

/** More than this at one instant has no end. */
const MOST_AT_ONCE = 100_000;
/** Real milliseconds after which held work counts as hanging. */
const LONGEST_HOLD_MS = 250;

/** What happens at an instant. Everything that needs no time has happened before the next one. */
export class VirtualTime {
  readonly #events = new EventHeap();
  #soon: (() => void)[] = [];
  #nowMs = 0;
  /** Those for whom time passes. */
  readonly #waiting = new Set<(error: unknown) => void>();
  /** Calls of `advance` that end with this instant. */
  readonly #due: (() => void)[] = [];
  readonly #held = new Set<unknown>();
  #released: () => void = () => {};
  #running = false;
  /** Called after every instant: what must always hold is looked at here. What it throws ends the run. */
  afterEach: (() => void) | undefined;

  /** Milliseconds since the beginning. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /** Calls `run` at an instant, not before the present one is over. */
  at(ms: number, run: () => void): Scheduled {
    return this.#events.add(Math.max(ms, this.#nowMs), { run });
  }

  /** Takes that back. */
  cancel(event: Scheduled): void {
    this.#events.cancel(event);
  }

  /** Calls `run` in a later turn of this instant. */
  defer(run: () => void): void {
    this.#soon.push(run);
  }

  /** Lets so much time pass. @throws What `afterEach` or an event throws. */
  advance(ms: number): Promise<void> {
    return this.#passWhile(
      new Promise((resolve) => this.at(this.#nowMs + ms, () => this.#due.push(resolve))),
    );
  }

  /** Lets time pass until a promise settles. */
  during<T>(promise: Promise<T>): Promise<T> {
    this.#release(); // what holds time may be who waits now
    return this.#passWhile(promise);
  }

  #passWhile<T>(promise: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#waiting.add(reject);
      promise.finally(() => this.#waiting.delete(reject)).then(resolve, reject);
      if (!this.#running) void this.#run();
    });
  }

  /** Keeps time still while something happens in real time: until it ends, or waits for virtual time, or has taken long. */
  hold(work: PromiseLike<unknown>): void {
    const done = () => {
      if (this.#held.delete(work) && this.#held.size === 0) this.#release();
    };
    this.#held.add(work);
    work.then(done, done);
  }

  #release(): void {
    this.#held.clear();
    this.#released();
  }

  /** One run at a time, for all who wait. */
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
    // Somebody waits for what no timer will bring: it comes from outside, in real time.
    if (task === undefined) return await this.#settle();
    this.#nowMs = this.#events.at;
    for (let count = 0; task !== undefined; task = this.#events.take(this.#nowMs)) {
      if (++count > MOST_AT_ONCE) throw new Error("Time stands still: a timer waits for nothing");
      task.run();
    }
    await this.#settle();
    this.afterEach?.();
    if (this.#due.length === 0) return;
    for (const resolve of this.#due.splice(0)) resolve();
    await this.#settle();
  }

  /** Everything that needs no time. */
  async #settle(): Promise<void> {
    do {
      const soon = this.#soon;
      this.#soon = [];
      for (const run of soon) run();
      await turn();
      while (this.#held.size > 0) {
        const timer = setTimeout(() => this.#release(), LONGEST_HOLD_MS);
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
