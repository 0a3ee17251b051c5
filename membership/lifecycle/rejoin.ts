/**
 * The background loop that heals network partitions by rediscovering and joining missing members.
 *
 * @module
 */
import type { Address } from "../../gossip/strategy.ts";
import { exponentialBackoffMs } from "../../kit/pure/backoff.ts";
import type { Prng } from "../../kit/pure/prng.ts";
import type { Clock } from "../../kit/clock.ts";

/** Options of {@link Rejoin}. */
export interface RejoinOptions {
  /** Measures the intervals. */
  readonly clock: Clock;
  /** Spreads the rounds and picks the addresses. */
  readonly random: Prng;
  /** Time between two rounds, ± 10 %. While the node is alone, rounds begin a second apart and grow to it. */
  readonly intervalMs: number;
  /** Maximum addresses joined in one round. */
  readonly maxJoinPeers: number;
  /**
   * Finds the cluster's addresses, possibly including this node's. Called every round, without
   * caching.
   */
  readonly discover: (signal: AbortSignal) => Promise<readonly Address[]>;
  /** Addresses of the members that are alive, including this node. */
  readonly known: () => ReadonlySet<Address>;
  /** Joins, and resolves with the number of addresses that responded. */
  readonly join: (addresses: readonly Address[]) => Promise<number>;
  /** Called after a round that joined a peer. */
  readonly joined: (count: number) => void;
  /** Called after a failed round. */
  readonly failed: (error: unknown) => void;
}

const firstDelayMs = 1_000;

/** Time for which rounds stay frequent after the last seed was lost. It may be gone permanently. */
const seedSearchMs = 600_000;
/** Bounds of the pause between those rounds, in a cluster of up to five members. */
const minSeedPauseMs = 500, maxSeedPauseMs = 5_000;

/**
 * Rejoins in the background. A split cluster merges as soon as any node discovers an address on the
 * other side.
 */
export class Rejoin {
  readonly #options: RejoinOptions;
  readonly #closing = new AbortController();
  #cancel: (() => void) | undefined;
  #round: Promise<void> | undefined;
  #aloneRounds = 0;
  #hasSeed = false;
  #seedLostAt = -Infinity;

  constructor(options: RejoinOptions) {
    this.#options = options;
  }

  /** Begins the rounds. Idempotent. */
  start(): void {
    if (this.#cancel === undefined && this.#round === undefined) this.#schedule();
  }

  /**
   * Records whether any of the other seeds is a member. Rounds become frequent when the last one is
   * lost, because a seed that lists no live node owns every key after a restart, until it is found.
   */
  updateSeeds(seeds: "present" | "missing" | "none"): void {
    const isLost = this.#hasSeed && seeds === "missing";
    this.#hasSeed = seeds === "present";
    if (seeds !== "missing") this.#seedLostAt = -Infinity;
    if (!isLost || this.#options.intervalMs <= maxSeedPauseMs) return;
    this.#seedLostAt = this.#options.clock.now();
    if (this.#cancel !== undefined && this.#round === undefined) this.#schedule();
  }

  /** Runs a round now, or awaits the one in progress. Never rejects. */
  round(): Promise<void> {
    this.#round ??= this.#runRound().finally(() => {
      this.#round = undefined;
    });
    return this.#round;
  }

  /** Stops the loop and cancels the current round. Idempotent. */
  async close(): Promise<void> {
    this.#closing.abort();
    this.#cancel?.();
    await this.#round;
  }

  async #runRound(): Promise<void> {
    const { discover, known, join, joined, maxJoinPeers, random, failed } = this.#options;
    const { signal } = this.#closing;
    try {
      const found = await discover(signal);
      if (signal.aborted) return;
      const missing = someMissing(found, { alive: known(), maxJoinPeers, random });
      if (missing.length > 0) joined(await join(missing));
    } catch (error) {
      if (!signal.aborted) failed(error);
    }
  }

  #schedule(): void {
    if (this.#closing.signal.aborted) return;
    const { clock, random, intervalMs, known } = this.#options;
    const members = known().size;
    this.#aloneRounds = members > 1 ? 0 : this.#aloneRounds + 1;
    let pauseMs = roundPauseMs(this.#aloneRounds, { intervalMs, random });
    if (clock.now() - this.#seedLostAt < seedSearchMs) {
      // Pauses grow with the cluster, so that all members together try about twice a second.
      const maxPauseMs = Math.max(maxSeedPauseMs, members * 1_000);
      pauseMs = Math.min(pauseMs, minSeedPauseMs + random() * (maxPauseMs - minSeedPauseMs));
    }
    this.#cancel?.();
    this.#cancel = clock.setTimer(pauseMs, () => {
      void this.round().then(() => this.#schedule());
    });
  }
}

/**
 * Delay until the next round, ± 10 %. An isolated node backs off exponentially from 1 s to the
 * interval.
 */
export function roundPauseMs(
  aloneRounds: number,
  { intervalMs, random }: Pick<RejoinOptions, "intervalMs" | "random">,
): number {
  const pauseMs = aloneRounds > 0
    ? exponentialBackoffMs(firstDelayMs, Math.min(aloneRounds - 1, 16), intervalMs)
    : intervalMs;
  return pauseMs * (0.9 + 0.2 * random());
}

/** Returns a random sample of the discovered addresses that are not live members. */
export function someMissing(
  found: readonly Address[],
  { alive, maxJoinPeers, random }:
    & { readonly alive: ReadonlySet<Address> }
    & Pick<RejoinOptions, "maxJoinPeers" | "random">,
): readonly Address[] {
  const missing = [...new Set(found)].filter((address) => !alive.has(address));
  return shuffled(missing, random).slice(0, maxJoinPeers);
}

/** A copy in random order (Fisher–Yates). */
export function shuffled<T>(items: readonly T[], random: Prng): T[] {
  const copy = [...items];
  for (let i = copy.length - 1; i > 0; i--) {
    const j = Math.floor(random() * (i + 1));
    [copy[i], copy[j]] = [copy[j]!, copy[i]!];
  }
  return copy;
}
