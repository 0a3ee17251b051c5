import type { Scheduled } from "../../../../kit/pure/event_heap.ts";
import type { Simulation } from "../../../simulation.ts";
import type { MachineClock } from "./machine_clock.ts";

/** The single timer of a process, driven by its machine's clock. */
export class Alarm {
  readonly #clock: MachineClock;
  readonly #simulation: Simulation;
  readonly #fire: () => void;
  #timer: Scheduled | undefined;
  #atMs = Infinity;

  constructor(clock: MachineClock, simulation: Simulation, fire: () => void) {
    this.#clock = clock;
    this.#simulation = simulation;
    this.#fire = fire;
  }

  /** Replaces the deadline, in local milliseconds. `Infinity` disables the timer. */
  set(atMs: number): void {
    if (atMs === this.#atMs) return;
    this.cancel();
    this.#atMs = atMs;
    if (atMs === Infinity) return;
    const simulation = this.#simulation;
    const inMs = Math.max(0, atMs - this.#clock.localMs(simulation.now)) / this.#clock.rate;
    this.#timer = simulation.at(simulation.now + Math.ceil(inMs * 1000), () => {
      this.#timer = undefined;
      this.#atMs = Infinity;
      this.#fire();
    });
  }

  cancel(): void {
    if (this.#timer !== undefined) this.#simulation.cancel(this.#timer);
    this.#timer = undefined;
    this.#atMs = Infinity;
  }
}
