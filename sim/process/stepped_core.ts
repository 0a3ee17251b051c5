import type { GossipCore, GossipEffect, GossipInput } from "../../gossip/strategy.ts";
import type { Clock } from "../../kit/clock.ts";
import { DeadlineTimer } from "../../kit/deadline.ts";
import { ViolationError } from "../violation.ts";
import type { Wakefulness } from "./wakefulness.ts";

export type Outcome = Extract<GossipEffect, { readonly type: "done" | "failed" }>;

export interface SteppedCoreOptions {
  readonly core: GossipCore;
  readonly clock: Clock;
  readonly wakefulness: Wakefulness;
  /** The node's name. */
  readonly name: string;
  /** Whether the process lives. */
  readonly lives: () => boolean;
  /** Performs an effect. The process may die of it. */
  readonly perform: (effect: GossipEffect) => void;
  /** A step is over. */
  readonly stepped: () => void;
}

/** The core of a process, fed one input after the other: what effects cause waits for the last of them. */
export class SteppedCore {
  readonly #options: SteppedCoreOptions;
  readonly #timer: DeadlineTimer;
  readonly #operations = new Map<number, (outcome: Outcome) => void>();
  #lastOperation = 0;
  #inbox: GossipInput[] = [];
  #isStepping = false;

  /** Takes no step yet. */
  constructor(options: SteppedCoreOptions) {
    this.#options = options;
    this.#timer = new DeadlineTimer({
      clock: options.clock,
      expired: () => this.feed({ type: "timeout" }),
      fired: () => {},
    });
  }

  /** Operations that have not ended. */
  get pending(): number {
    return this.#operations.size;
  }

  /** Takes an input, now or after those before it. */
  feed(input: GossipInput): void {
    const { core, lives } = this.#options;
    if (!lives()) return;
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
    if (lives()) this.#timer.arm(core.deadline);
  }

  /** Begins an operation; `ended` hears of its end. */
  operate(input: (operation: number) => GossipInput, ended: (outcome: Outcome) => void): void {
    this.#options.wakefulness.arrival(() => {
      const operation = ++this.#lastOperation;
      this.#operations.set(operation, ended);
      this.feed(input(operation));
    });
  }

  /** An operation ended. @returns Whether it was under way. */
  ended(outcome: Outcome): boolean {
    const ended = this.#operations.get(outcome.operation);
    this.#operations.delete(outcome.operation);
    ended?.(outcome);
    return ended !== undefined;
  }

  /** The process died. */
  end(): void {
    this.#inbox = [];
    this.#timer.cancel();
    this.#operations.clear();
  }

  #step(input: GossipInput): void {
    const { core, clock, name, lives, perform, stepped } = this.#options;
    let effects: readonly GossipEffect[];
    try {
      effects = core.step(input, clock.now());
    } catch (error) {
      const what = error instanceof Error ? error.stack ?? error.message : String(error);
      throw new ViolationError("core-never-throws", `${name}, on ${input.type}: ${what}`);
    }
    for (const effect of effects) {
      if (!lives()) return;
      perform(effect);
    }
    stepped();
  }
}
