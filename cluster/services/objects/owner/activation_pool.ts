import type { Kind } from "../kind.ts";
import type { ActivationLimit } from "./activation_limit.ts";

/** For each kind, and for the activations above the limit. */
const MAX_DEACTIVATIONS_PER_TICK = 2_500;

/** An activation, as a node of the idle list. */
export interface Pooled {
  older: Pooled | undefined;
  newer: Pooled | undefined;
  idleSinceMs: number;
  deactivate(): void;
}

/** The activations of one kind on one member. The idle ones form an LRU list. */
export class ActivationPool {
  readonly kind: Kind;
  live: number = 0;
  events: number = 0;
  /** Whether a hot reload has declared the kind again. */
  isReplaced: boolean = false;
  /** The one that is idle for longest. */
  oldest: Pooled | undefined;
  #newest: Pooled | undefined;

  constructor(kind: Kind) {
    this.kind = kind;
  }

  markIdle(activation: Pooled, nowMs: number): void {
    activation.idleSinceMs = nowMs;
    if (this.#newest === activation) return;
    this.remove(activation);
    activation.older = this.#newest;
    if (this.#newest === undefined) this.oldest = activation;
    else this.#newest.newer = activation;
    this.#newest = activation;
  }

  /** Removes an activation from the idle list. */
  remove(activation: Pooled): void {
    const { older, newer } = activation;
    if (older !== undefined) older.newer = newer;
    else if (this.oldest === activation) this.oldest = newer;
    if (newer !== undefined) newer.older = older;
    else if (this.#newest === activation) this.#newest = older;
    activation.older = activation.newer = undefined;
  }
}

/** The pools of all kinds on a member. */
export class ActivationPools {
  readonly #byKind = new Map<string, ActivationPool>();
  /** The pools of kinds that a hot reload has declared again, until their last activation has ended. */
  readonly #replaced = new Set<ActivationPool>();
  readonly #limit: ActivationLimit;

  constructor(limit: ActivationLimit) {
    this.#limit = limit;
  }

  declare(kind: Kind): void {
    const earlier = this.#byKind.get(kind.name);
    this.#byKind.set(kind.name, new ActivationPool(kind));
    if (earlier === undefined) return;
    earlier.isReplaced = true;
    this.#replaced.add(earlier);
    this.#deactivateReplaced();
  }

  get(kind: string): ActivationPool | undefined {
    return this.#byKind.get(kind);
  }

  values(): Iterable<ActivationPool> {
    return this.#byKind.values();
  }

  /** Whether one more object may be activated. At the limit, evicts the one idle for longest. */
  makeRoom(nowMs: number): boolean {
    const count = this.#count;
    this.#limit.activating(count, nowMs);
    return this.#limit.excessOf(count + 1) === 0 || this.#evict() || this.#limit.admitsBusy(count);
  }

  /** Deactivates the idle objects above the limit, and those idle for their kind's `idleMs`. */
  tick(nowMs: number): void {
    this.#deactivateReplaced();
    this.#limit.sample(this.#count, nowMs);
    let excess = Math.min(this.#limit.excessOf(this.#count), MAX_DEACTIVATIONS_PER_TICK);
    while (excess > 0 && this.#evict()) excess--;
    for (const pool of this.values()) {
      for (let count = 0; count < MAX_DEACTIVATIONS_PER_TICK; count++) {
        const { oldest, kind } = pool;
        if (oldest === undefined || nowMs - oldest.idleSinceMs < kind.idleMs) break;
        oldest.deactivate();
      }
    }
  }

  #deactivateReplaced(): void {
    for (const pool of this.#replaced) {
      for (let left = pool.live; left > 0; left--) pool.oldest?.deactivate();
      if (pool.live === 0) this.#replaced.delete(pool);
    }
  }

  get #count(): number {
    let count = 0;
    for (const { live } of this.values()) count += live;
    return count;
  }

  #evict(): boolean {
    let idlest: Pooled | undefined;
    for (const { oldest } of this.values()) {
      if (oldest && oldest.idleSinceMs < (idlest?.idleSinceMs ?? Infinity)) idlest = oldest;
    }
    idlest?.deactivate();
    return idlest !== undefined;
  }
}
