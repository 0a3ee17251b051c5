import type { Simulation } from "../../../simulation.ts";

/** Inbox length at which further messages are dropped. */
const BACKLOG = 2000;
/** Inbox length at which a slow process counts as lagging. */
const BEHIND = 10;

export interface ProcessorOptions<Sight> {
  readonly machine: { readonly stepUs: number };
  /** Captures the current state. */
  readonly look: () => Sight;
  readonly simulation: Simulation;
  /** Counts a situation. */
  readonly count: (situation: string) => void;
}

/** Runs a process's tasks immediately, or queues them while it is slow or paused. */
export class Processor<Sight> {
  readonly #options: ProcessorOptions<Sight>;
  #inbox: (() => void)[] = [];
  #isPaused = false;
  #isBusy = false;
  #isOver = false;
  #sight: Sight | undefined;

  constructor(options: ProcessorOptions<Sight>) {
    this.#options = options;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** The state captured when the current task began. */
  get sight(): Sight {
    return this.#sight ?? this.#options.look();
  }

  /** Runs or queues a task. With `canBeLost`, it is dropped if the inbox is full. */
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

  /** Queues all tasks until `resume()`. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#work();
  }

  /** Stops permanently and discards queued tasks. */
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
    // A step reads the clock at its start and takes effect at its end, with no task in between.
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
