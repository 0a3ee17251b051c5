import type { GossipCounter, GossipEffect } from "../strategy.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import type { ScuttlebuttEvent } from "./state/model.ts";

/** Maximum refusals reported per step. */
const MAX_REFUSALS = 256;

/**
 * State shared by a core's components: the clocks, the round, randomness and the current step's
 * effects.
 */
export class Turn {
  /** The time of the current step. */
  now: number;
  /**
   * The clock for failure detection and expiry, in milliseconds. A late step adds at most two
   * intervals, so a process pause does not count against peers.
   */
  clock = 0;
  /** Rounds begun. */
  round = 0;
  /** Changes of records so far. */
  changes = 0;
  /** Watcher events emitted, by type. */
  readonly events: Record<ScuttlebuttEvent["type"], number> = {
    join: 0,
    leave: 0,
    up: 0,
    down: 0,
    expired: 0,
    upsertKey: 0,
    deleteKey: 0,
    conflict: 0,
  };
  /** Randomness. */
  readonly random: Prng;
  readonly #maxStepMs: number;
  #effects: GossipEffect[] = [];
  #refusals = 0;

  constructor(options: { now: number; random: Prng; gossipIntervalMs: number }) {
    this.now = options.now;
    this.random = options.random;
    this.#maxStepMs = 2 * options.gossipIntervalMs;
  }

  /**
   * Starts a step at `now`, ignoring backward jumps. Returns the milliseconds excluded from
   * {@link clock}.
   */
  advance(now: number): number {
    // Subtracting the two clocks could round to a negative value.
    const stalledMs = Math.max(0, now - this.now - this.#maxStepMs);
    this.clock = this.clockAt(now);
    this.now = Math.max(this.now, now);
    return stalledMs;
  }

  /** Returns the value that {@link clock} would have if the next step were at `now`. */
  clockAt(now: number): number {
    return this.clock + Math.min(Math.max(0, now - this.now), this.#maxStepMs);
  }

  /** Returns a random integer in [0, `limit`). */
  below(limit: number): number {
    return Math.floor(this.random() * limit);
  }

  /** Adds an effect to the step. */
  emit(effect: GossipEffect): void {
    this.#effects.push(effect);
  }

  /** Emits a watcher event. */
  event(event: ScuttlebuttEvent): void {
    this.events[event.type]++;
    this.#effects.push({ type: "event", event: Object.freeze(event) });
  }

  /** Increments a counter. */
  count(counter: GossipCounter): void {
    this.#effects.push({ type: "counted", counter, by: 1 });
  }

  /**
   * Reports a rejected input. Capped per step, because one message may contain many invalid
   * entries.
   */
  refuse(reason: string, detail: string): void {
    if (this.#refusals++ >= MAX_REFUSALS) return;
    this.#effects.push({ type: "refused", refusal: { reason, detail } });
  }

  /** Returns the pending effects in order and clears them. */
  flush(): readonly GossipEffect[] {
    if (this.#effects.length === 0) return NOTHING;
    const effects = this.#effects;
    this.#effects = [];
    this.#refusals = 0;
    return effects;
  }
}

const NOTHING: readonly GossipEffect[] = Object.freeze([]);
