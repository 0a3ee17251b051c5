import type { Clock } from "../../kit/clock.ts";
import type { Scheduled, Task } from "../../kit/pure/event_heap.ts";
import type { Simulation } from "../simulation.ts";
import type { EventLoop } from "./event_loop.ts";

export interface ProcessClockOptions {
  readonly simulation: Simulation;
  /** The initial clock reading. */
  readonly startMs: number;
  /** Local milliseconds per simulated millisecond. */
  readonly rate: number;
  /** Defers timers while the process is paused. @default {never} */
  readonly eventLoop?: Pick<EventLoop, "paused" | "timer">;
}

class Pending implements Task {
  readonly dueMs: number;
  readonly #clock: ProcessClock;
  readonly fire: () => void;
  scheduled: Scheduled | undefined;
  over = false;

  constructor(clock: ProcessClock, dueMs: number, fire: () => void) {
    this.#clock = clock;
    this.dueMs = dueMs;
    this.fire = fire;
  }

  run(): void {
    this.#clock.due(this);
  }
}

/** The monotonic clock of one process: it may run fast or slow, and jump forward. */
export class ProcessClock implements Clock {
  readonly #eventLoop: ProcessClockOptions["eventLoop"];
  readonly #simulation: Simulation;
  readonly #pending = new Set<Pending>();
  #originUs: number;
  #originMs: number;
  #rate: number;

  constructor(options: ProcessClockOptions) {
    this.#eventLoop = options.eventLoop;
    this.#simulation = options.simulation;
    this.#originUs = options.simulation.now;
    this.#originMs = options.startMs;
    this.#rate = options.rate;
  }

  /** See {@link Clock.now}. */
  now(): number {
    return this.#originMs + (this.#simulation.now - this.#originUs) / 1000 * this.#rate;
  }

  /** See {@link Clock.setTimer}. */
  setTimer(afterMs: number, fire: () => void): () => void {
    const pending = new Pending(this, this.now() + afterMs, fire);
    pending.scheduled = this.#simulation.schedule(this.#instant(afterMs), pending);
    this.#pending.add(pending);
    return () => this.#cancel(pending);
  }

  /** Changes the rate from now on, and jumps forward. */
  change(options: { readonly rate?: number; readonly jumpMs?: number }): void {
    const simulation = this.#simulation;
    this.#originMs = this.now() + (options.jumpMs ?? 0);
    this.#originUs = simulation.now;
    this.#rate = options.rate ?? this.#rate;
    for (const pending of this.#pending) {
      simulation.cancel(pending.scheduled!);
      const leftMs = Math.max(0, pending.dueMs - this.#originMs);
      pending.scheduled = simulation.schedule(this.#instant(leftMs), pending);
    }
  }

  /** Cancels all timers when the process exits. */
  stop(): void {
    for (const pending of this.#pending) {
      pending.over = true;
      this.#simulation.cancel(pending.scheduled!);
    }
    this.#pending.clear();
  }

  /** Fires a due timer, or defers it while the process is paused. */
  due(timer: Pending): void {
    const eventLoop = this.#eventLoop;
    if (eventLoop?.paused) eventLoop.timer(() => this.#expire(timer));
    else this.#expire(timer);
  }

  // Round up, so that a timer is never early and a tiny remaining delay still advances time.
  #instant(afterMs: number): number {
    return this.#simulation.now + Math.ceil(afterMs * 1000 / this.#rate);
  }

  #expire(pending: Pending): void {
    if (pending.over) return;
    pending.over = true;
    this.#pending.delete(pending);
    pending.fire();
  }

  #cancel(pending: Pending): void {
    if (pending.over) return;
    pending.over = true;
    this.#pending.delete(pending);
    this.#simulation.cancel(pending.scheduled!);
  }
}
