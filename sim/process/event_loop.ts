import type { Simulation } from "../simulation.ts";

/** Maximum inputs read per event loop turn after a pause, before timers can run again. */
const TURN_INPUTS = 256;

/**
 * A process's event loop, which defers timers and input while paused. Like the real runtimes, it
 * resumes with all due timers and then reads input in batches. `DeadlineTimer` compensates for that
 * order by yielding to I/O after a late timer.
 */
export class EventLoop {
  readonly #simulation: Simulation;
  readonly #woke: () => void;
  #ended = false;
  #pausedUntil = -1;
  #timers: (() => void)[] = [];
  #arrivals: (() => void)[] = [];

  /** `woke` is called at the end of each pause, before any deferred work. */
  constructor(simulation: Simulation, woke: () => void) {
    this.#simulation = simulation;
    this.#woke = woke;
  }

  /** Number of queued packets, maintained by the caller that defers them. */
  waitingPackets = 0;

  get paused(): boolean {
    return this.#pausedUntil >= 0;
  }

  /** Runs a timer callback, or defers it while paused. */
  timer(run: () => void): void {
    if (this.#ended) return;
    if (this.paused) this.#timers.push(run);
    else run();
  }

  /** Runs an input callback, or defers it while paused. */
  arrival(run: () => void): void {
    if (this.#ended) return;
    if (this.paused) this.#arrivals.push(run);
    else run();
  }

  /** Pauses until a time in microseconds. Never shortens an existing pause. */
  pause(until: number): void {
    if (this.#ended || until <= this.#pausedUntil) return;
    this.#pausedUntil = until;
    this.#simulation.at(until, () => this.#wake());
  }

  /** Stops permanently and discards deferred work. */
  end(): void {
    this.#ended = true;
    this.#pausedUntil = -1;
    this.#timers = [];
    this.#arrivals = [];
  }

  #wake(): void {
    const simulation = this.#simulation;
    if (simulation.now < this.#pausedUntil || this.#ended) return;
    this.#pausedUntil = -1;
    const timers = this.#timers;
    const arrivals = this.#arrivals;
    this.#timers = [];
    this.#arrivals = [];
    this.waitingPackets = 0;
    this.#woke();
    for (const run of timers) this.timer(run);
    for (const run of arrivals.slice(0, TURN_INPUTS)) this.arrival(run);
    for (let at = TURN_INPUTS; at < arrivals.length; at += TURN_INPUTS) {
      const turn = arrivals.slice(at, at + TURN_INPUTS);
      simulation.at(simulation.now + at, () => {
        for (const run of turn) this.arrival(run);
      });
    }
  }
}
