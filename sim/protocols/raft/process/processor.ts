import type { Simulation } from "../../../simulation.ts";

/** Messages that wait for a process, about; more are lost. */
const BACKLOG = 2000;
/** So many inputs that wait for a slow process are more than it keeps up with. */
const BEHIND = 10;

export interface ProcessorOptions<Sight> {
  readonly machine: { readonly stepUs: number };
  /** Captures the current state. */
  readonly look: () => Sight;
  readonly simulation: Simulation;
  /** Counts a situation. */
  readonly count: (situation: string) => void;
}

/** Runs what one life has to do: at once, one task after the other on a slow machine, or not as long as it stands still. */
export class Processor<Sight> {
  readonly #options: ProcessorOptions<Sight>;
  #inbox: (() => void)[] = [];
  #isPaused = false;
  #isBusy = false;
  #isOver = false;
  #sight: Sight | undefined;

  /** Begins idle. */
  constructor(options: ProcessorOptions<Sight>) {
    this.#options = options;
  }

  /** Whether it stands still. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** The state captured when the current task began. */
  get sight(): Sight {
    return this.#sight ?? this.#options.look();
  }

  /** Does something as soon as it comes to it. What can be lost is, when too much waits. */
  enter(task: () => void, canBeLost = false): void {
    if (this.#isOver) return;
    const { machine, count } = this.#options;
    const isIdle = !this.#isPaused && !this.#isBusy;
    if (isIdle && machine.stepUs === 0) return task();
    if (canBeLost && this.#inbox.length >= BACKLOG) return;
    this.#inbox.push(task);
    if (this.#isBusy && this.#inbox.length === BEHIND) count("slow process fell behind");
    this.#work();
  }

  /** Stands still: what happens waits. */
  pause(): void {
    this.#isPaused = true;
  }

  /** Goes on, with all that waited. */
  resume(): void {
    this.#isPaused = false;
    this.#work();
  }

  /** The process is gone. */
  end(): void {
    this.#isOver = true;
    this.#inbox = [];
  }

  #work(): void {
    if (this.#isPaused || this.#isBusy || this.#inbox.length === 0) return;
    const { machine, simulation } = this.#options;
    if (machine.stepUs === 0) {
      const inbox = this.#inbox;
      this.#inbox = [];
      for (const task of inbox) if (!this.#isOver) task();
      return;
    }
    this.#isBusy = true;
    // A step reads the clock as it begins, and what it does is done as it ends: nothing else happens to the process in between.
    const sight = this.#options.look();
    simulation.at(simulation.now + machine.stepUs, () => {
      this.#isBusy = false;
      if (this.#isPaused) return;
      const task = this.#inbox.shift();
      if (task === undefined) return;
      this.#sight = sight;
      try {
        task();
      } finally {
        this.#sight = undefined;
      }
      this.#work();
    });
  }
}
