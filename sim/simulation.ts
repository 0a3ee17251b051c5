import type { Prng } from "../kit/pure/prng.ts";
import { EventHeap, type Scheduled, type Task } from "../kit/pure/event_heap.ts";
import { Streams } from "../kit/pure/prng.ts";
import { TraceHash } from "./trace_hash.ts";

/** The virtual clock, event queue, random streams and trace of one run. */
export class Simulation {
  /** Whole microseconds since the run began. */
  now = 0;
  /** Number of events processed. */
  events = 0;
  readonly trace: TraceHash = new TraceHash();
  readonly #streams: Streams;
  readonly #heap = new EventHeap();

  constructor(seed: number) {
    this.#streams = new Streams(seed);
  }

  get seed(): number {
    return this.#streams.seed;
  }

  /** Number of scheduled events. */
  get pending(): number {
    return this.#heap.size;
  }

  /** Returns an independent random stream for a name. */
  random(name: string): Prng {
    return this.#streams.named(name);
  }

  /** Schedules a callback at a virtual time, or now if that time has passed. */
  at(us: number, run: () => void): Scheduled {
    return this.schedule(us, { run });
  }

  /** Like {@link Simulation.at}, but avoids an allocation on hot paths. */
  schedule(us: number, task: Task): Scheduled {
    return this.#heap.add(us < this.now ? this.now : us, task);
  }

  cancel(scheduled: Scheduled): void {
    this.#heap.cancel(scheduled);
  }

  /**
   * Advances time and processes the events that become due.
   *
   * @param us The time to stop at, inclusive.
   * @param done Called after every event; returning `true` stops immediately.
   * @returns Whether `done` stopped the run.
   */
  run(us: number, done?: () => boolean): boolean {
    const heap = this.#heap;
    for (let next = heap.take(us); next !== undefined; next = heap.take(us)) {
      this.now = heap.at;
      this.events++;
      this.trace.integer(heap.at);
      next.run();
      if (done !== undefined && done()) return true;
    }
    this.now = Math.max(this.now, us);
    return false;
  }
}
