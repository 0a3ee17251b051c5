import type { Address } from "../../gossip/strategy.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import type { Clock } from "../../kit/clock.ts";
import { roundPauseMs, shuffled, someMissing } from "../../membership/lifecycle/rejoin.ts";

/** Options of {@link JoiningLoop}. */
export interface JoiningLoopOptions {
  readonly clock: Clock;
  readonly random: Prng;
  /** Time between rejoin rounds, with 10 % jitter. `Infinity` disables them. */
  readonly intervalMs: number;
  /** Maximum addresses per join attempt. */
  readonly maxJoinPeers: number;
  /** Returns the currently discovered addresses. */
  readonly discover: () => readonly Address[];
  /** Returns the addresses of live members, including the local one. */
  readonly known: () => ReadonlySet<Address>;
  /** Starts a join and reports whether any peer responded. */
  readonly join: (addresses: readonly Address[], ended: (joined: boolean) => void) => void;
}

/** Drives the join and rejoin logic of `membership/` synchronously. */
export class JoiningLoop {
  readonly #options: JoiningLoopOptions;
  #aloneRounds = 0;
  #started = false;
  #closed = false;

  constructor(options: JoiningLoopOptions) {
    this.#options = options;
  }

  /** Whether the first join is in progress. */
  joining = false;

  /**
   * Tries given and discovered addresses in batches until one responds, then starts rejoin rounds.
   */
  start(given: readonly Address[]): void {
    const { discover, random, maxJoinPeers, join } = this.#options;
    const order = shuffled([...new Set([...given, ...discover()])], random);
    this.joining = true;
    const next = (at: number): void => {
      if (this.#closed) return;
      if (at >= order.length) return this.#startRejoining();
      join(order.slice(at, at + maxJoinPeers), (joined) => {
        if (joined) this.#startRejoining();
        else next(at + maxJoinPeers);
      });
    };
    next(0);
  }

  /** Ends all rounds. */
  close(): void {
    this.#closed = true;
  }

  #startRejoining(): void {
    this.joining = false;
    if (this.#started || this.#options.intervalMs === Infinity) return;
    this.#started = true;
    this.#schedule();
  }

  #schedule(): void {
    if (this.#closed) return;
    const { clock, random, intervalMs, known } = this.#options;
    this.#aloneRounds = known().size > 1 ? 0 : this.#aloneRounds + 1;
    const pauseMs = roundPauseMs(this.#aloneRounds, { intervalMs, random });
    clock.setTimer(pauseMs, () => this.#round());
  }

  #round(): void {
    if (this.#closed) return;
    const { discover, known, join, random, maxJoinPeers } = this.#options;
    const missing = someMissing(discover(), { alive: known(), maxJoinPeers, random });
    if (missing.length === 0) return this.#schedule();
    join(missing, () => this.#schedule());
  }
}
