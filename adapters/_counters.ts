/**
 * The store calls that the rate limiters share.
 *
 * @module
 */
import type { ReadOptions, WriteOptions } from "../cluster/mod.ts";
import { misuse } from "../kit/pure/options.ts";
import { AWAIT_PENDING_WRITES, HIT_LIMIT } from "../cluster/store/caller/arguments.ts";
import type { AdapterOptions } from "./_options.ts";

/** Options of every rate limiter. */
export interface LimiterOptions extends AdapterOptions {
  /**
   * `all` replicates each count before its request goes on. `leader` is faster: the key's leader
   * counts in memory and replicates within a second, or at once when the key reaches its limit.
   * Counts stay exact, also through a deploy, but a crash can lose those of the last second.
   *
   * @default {"all"}
   */
  readonly confirm?: "all" | "leader";
}

/** Turns a limiter's `confirm` into the options of its store calls. */
export class CounterOptions {
  readonly confirm: "all" | "leader";
  readonly #countsInMemory: boolean;

  /** @throws {TypeError} When `confirm` is invalid. */
  constructor(action: string, { confirm = "all", persist }: LimiterOptions) {
    if (confirm !== "all" && confirm !== "leader") {
      throw new TypeError(misuse(action, "'confirm' must be all or leader", confirm));
    }
    this.confirm = confirm;
    this.#countsInMemory = confirm === "leader" && persist !== true;
  }

  /** @param limit Unless it is a number, the leader cannot tell when to replicate, and logs each hit. */
  increment(
    ttlMs: number,
    limit: unknown,
    signal: AbortSignal,
  ): WriteOptions & { readonly [HIT_LIMIT]?: number } {
    const { confirm } = this;
    return this.#countsInMemory && Number.isFinite(limit)
      ? { ttlMs, confirm, signal, [HIT_LIMIT]: Math.floor(limit as number) }
      : { ttlMs, confirm, signal };
  }

  /** Only the leader knows the counts that it has not replicated yet. */
  read(signal: AbortSignal): ReadOptions & { readonly [AWAIT_PENDING_WRITES]?: boolean } {
    return this.confirm === "leader"
      ? { signal, from: "leader", [AWAIT_PENDING_WRITES]: true }
      : { signal };
  }
}
