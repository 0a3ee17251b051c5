import type { GossipCore, GossipEffect, GossipInput } from "../../gossip/strategy.ts";
import type { Clock } from "../../kit/clock.ts";
import { DeadlineTimer } from "../../kit/scheduling/deadline_timer.ts";
import { ViolationError } from "../violation.ts";
import type { EventLoop } from "./event_loop.ts";

export type Outcome = Extract<GossipEffect, { readonly type: "done" | "failed" }>;

export interface SteppedCoreOptions {
  readonly core: GossipCore;
  readonly clock: Clock;
  readonly eventLoop: EventLoop;
  /** The node's name. */
  readonly name: string;
  /** Whether the process is still running. */
  readonly isRunning: () => boolean;
  /** Performs an effect, which may crash the process. */
  readonly perform: (effect: GossipEffect) => void;
  /** Called after each step. */
  readonly stepped: () => void;
}

/** Serializes a core's inputs. An input caused by an effect waits until the step has finished. */
export class SteppedCore {
  readonly #options: SteppedCoreOptions;
  readonly #timer: DeadlineTimer;
  readonly #operations = new Map<number, (outcome: Outcome) => void>();
  #lastOperation = 0;
  #inbox: GossipInput[] = [];
  #isStepping = false;

  constructor(options: SteppedCoreOptions) {
    this.#options = options;
    this.#timer = new DeadlineTimer({
      clock: options.clock,
      expired: () => this.feed({ type: "timeout" }),
      fired: () => {},
    });
  }

  /** Number of operations in progress. */
  get pending(): number {
    return this.#operations.size;
  }

  /** Processes an input, or queues it during a step. */
  feed(input: GossipInput): void {
    const { core, isRunning } = this.#options;
    if (!isRunning()) return;
    if (this.#isStepping) {
      this.#inbox.push(input);
      return;
    }
    this.#isStepping = true;
    this.#step(input);
    if (this.#inbox.length > 0) {
      for (let next = 0; next < this.#inbox.length; next++) this.#step(this.#inbox[next]!);
      this.#inbox = [];
    }
    this.#isStepping = false;
    if (isRunning()) this.#timer.arm(core.deadline);
  }

  /** Starts an operation and calls `ended` with its outcome. */
  operate(input: (operation: number) => GossipInput, ended: (outcome: Outcome) => void): void {
    this.#options.eventLoop.arrival(() => {
      const operation = ++this.#lastOperation;
      this.#operations.set(operation, ended);
      this.feed(input(operation));
    });
  }

  /** Completes an operation and returns whether it was in progress. */
  ended(outcome: Outcome): boolean {
    const ended = this.#operations.get(outcome.operation);
    this.#operations.delete(outcome.operation);
    ended?.(outcome);
    return ended !== undefined;
  }

  /** Discards pending work when the process exits. */
  end(): void {
    this.#inbox = [];
    this.#timer.cancel();
    this.#operations.clear();
  }

  #step(input: GossipInput): void {
    const { core, clock, name, isRunning, perform, stepped } = this.#options;
    let effects: readonly GossipEffect[];
    try {
      effects = core.step(input, clock.now());
    } catch (error) {
      const what = error instanceof Error ? error.stack ?? error.message : String(error);
      throw new ViolationError("core-never-throws", `${name}, on ${input.type}: ${what}`);
    }
    for (const effect of effects) {
      if (!isRunning()) return;
      perform(effect);
    }
    stepped();
  }
}
