import type { GossipCounter, GossipEffect } from "../strategy.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import { TimerQueue } from "./timers.ts";

/** Maximum refusals reported per step. */
const MAX_REFUSALS = 256;
/** Maximum characters in a refusal's detail, which may quote arbitrarily long names from peers. */
const MAX_DETAIL_LENGTH = 2048;

interface Counted {
  readonly type: "counted";
  readonly counter: GossipCounter;
  by: number;
}

/** State shared by a core's components: time, randomness, timers and the current step's effects. */
export class Turn {
  /** The time of the current step. */
  now: number;
  /** Randomness. */
  readonly random: Prng;
  /** The timers of all components. */
  readonly timers: TimerQueue = new TimerQueue();
  #effects: GossipEffect[] = [];
  /** The one effect of each counter in this step. */
  readonly #counted = new Map<GossipCounter, Counted>();
  #refusals = 0;

  constructor(now: number, random: Prng) {
    this.now = now;
    this.random = random;
  }

  /** Adds an effect to the step. */
  emit(effect: GossipEffect): void {
    this.#effects.push(effect);
  }

  /**
   * Increments a counter. Increments share one effect per step, because a message may cause a
   * million.
   */
  count(counter: GossipCounter): void {
    const counted = this.#counted.get(counter);
    if (counted !== undefined) {
      counted.by++;
      return;
    }
    const effect: Counted = { type: "counted", counter, by: 1 };
    this.#counted.set(counter, effect);
    this.#effects.push(effect);
  }

  /**
   * Reports a rejected input. Capped per step, because one message may contain a million invalid
   * entries.
   */
  refuse(reason: string, detail: string): void {
    if (this.#refusals++ >= MAX_REFUSALS) return;
    this.#effects.push({
      type: "refused",
      refusal: { reason, detail: detail.slice(0, MAX_DETAIL_LENGTH) },
    });
  }

  /** Returns the pending effects in order and clears them. */
  flush(): readonly GossipEffect[] {
    if (this.#effects.length === 0) return NOTHING;
    const effects = this.#effects;
    this.#effects = [];
    this.#refusals = 0;
    // Clearing a map is costly even when it is empty.
    if (this.#counted.size > 0) this.#counted.clear();
    return effects;
  }
}

const NOTHING: readonly GossipEffect[] = Object.freeze([]);
