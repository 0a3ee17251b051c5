import type { Simulation } from "../../../simulation.ts";

/** Inbox length at which further messages are dropped. */
const BACKLOG = 2000;
/** Inbox length at which a slow process counts as lagging. */
const LAG_THRESHOLD = 10;

export interface ProcessorOptions<Captured> {
  readonly machine: { readonly stepUs: number };
  /** Captures the current state. */
  readonly capture: () => Captured;
  readonly simulation: Simulation;
  /** Counts a situation. */
  readonly count: (situation: string) => void;
}

/** Runs a process's tasks immediately, or queues them while it is slow or paused. */
export class Processor<Captured> {
  readonly #options: ProcessorOptions<Captured>;
  #inbox: (() => void)[] = [];
  #isPaused = false;
  #isBusy = false;
  #isOver = false;
  #captured: Captured | undefined;

  constructor(options: ProcessorOptions<Captured>) {
    this.#options = options;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** The state captured when the current task began. */
  get captured(): Captured {
    return this.#captured ?? this.#options.capture();
  }

  /** Runs or queues a task. With `canBeLost`, it is dropped if the inbox is full. */
  enter(task: () => void, canBeLost = false): void {
    if (this.#isOver) return;
    const { machine, count } = this.#options;
    const isIdle = !this.#isPaused && !this.#isBusy;
    if (isIdle && machine.stepUs === 0) return task();
    if (canBeLost && this.#inbox.length >= BACKLOG) return;
    this.#inbox.push(task);
    if (this.#isBusy && this.#inbox.length === LAG_THRESHOLD) count("slow process fell behind");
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
    const captured = this.#options.capture();
    simulation.at(simulation.now + machine.stepUs, () => {
      this.#isBusy = false;
      if (this.#isPaused) return;
      const task = this.#inbox.shift();
      if (task === undefined) return;
      this.#captured = captured;
      try {
        task();
      } finally {
        this.#captured = undefined;
      }
      this.#work();
    });
  }
}
