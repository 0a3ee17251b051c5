/**
 * A store for express-rate-limit and hono-rate-limiter: fixed windows, counted by each key's leader.
 *
 * @module
 */
import type { Cluster, Store, StoreEntry } from "../cluster/mod.ts";
import { misuse } from "../kit/pure/options.ts";
import { type AdapterOptions, checkArguments, openStore, storeKey } from "./_entries.ts";

export type { AdapterOptions } from "./_entries.ts";

/** More unnamed limiters with equal settings mean that each request creates one, which would limit nothing. */
const MAX_EQUAL_LIMITERS = 32;

/** How many unnamed limiters each member has, by their settings. */
const unnamedLimiters = new WeakMap<Cluster, Map<string, number>>();

/** A client's count in its current window. */
export interface RateLimitInfo {
  /** Requests on all members. */
  readonly totalHits: number;
  /** When the window ends. */
  readonly resetTime: Date;
}

/** The store contract of both libraries. */
export interface RateLimitStore {
  /** Tells express-rate-limit which stores share their counters. */
  readonly prefix: string;
  /** Called by the limiter with its options. */
  init(options: { readonly windowMs: number; readonly limit?: unknown }): void;
  /** Reads a count without changing it. */
  get(key: string): Promise<RateLimitInfo | undefined>;
  /** Counts a request. The first one starts the window. */
  increment(key: string): Promise<RateLimitInfo>;
  /** Takes a request back. A count never falls below 0. */
  decrement(key: string): Promise<void>;
  /** Ends a client's window. */
  resetKey(key: string): Promise<void>;
  /** Ends all windows of this limiter. */
  resetAll(): Promise<void>;
}

/**
 * Creates the store for one limiter. Limiters with the same `name` share their counters. Without a
 * name, members match their limiters by window, limit and order of creation.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { rateLimitStore } from "@ck/cluster/adapters/rate-limit";
 * import { rateLimit } from "express-rate-limit";
 *
 * await using cluster = await Cluster.join({ coordination: memory() });
 * const store = rateLimitStore(cluster, { name: "logins" });
 * const middleware = rateLimit({ windowMs: 60_000, limit: 5, store });
 * ```
 *
 * @throws {TypeError | RangeError} When an argument is invalid.
 */
export function rateLimitStore(cluster: Cluster, options: AdapterOptions = {}): RateLimitStore {
  checkArguments("create a rate limit store", cluster, options);
  let { name } = options;
  let store = name === undefined ? undefined : openStore<number>(cluster, name, options);
  let window: { readonly ttlMs: number } | undefined;

  function counters(): Store<number> {
    if (store !== undefined && window !== undefined) return store;
    throw new Error("Cannot use a rate limit store as no limiter has initialized it");
  }

  return Object.freeze<RateLimitStore>({
    get prefix() {
      return `${name ?? ""}\0`;
    },
    init({ windowMs, limit }) {
      if (!(Number.isFinite(windowMs) && windowMs > 0)) {
        throw new RangeError(misuse("limit requests", "'windowMs' must be above 0", windowMs));
      }
      name ??= defaultName(cluster, `${windowMs}:${typeof limit === "number" ? limit : "dynamic"}`);
      store ??= openStore(cluster, name, options);
      window = { ttlMs: windowMs };
    },
    async get(key) {
      const entry = await counters().entry(keyOf(key));
      return entry && infoOf(entry);
    },
    increment: async (key) => infoOf(await counters().increment(keyOf(key), 1, window)),
    // Incrementing by -1 would create a negative count if the window has just ended.
    decrement: async (key) => void await counters().update(keyOf(key), (hits) => hits && hits - 1),
    resetKey: async (key) => await counters().delete(keyOf(key)),
    resetAll: async () => void await counters().clear(),
  });
}

/** A `keyGenerator` may return a numeric id, or `undefined` for a missing header. */
function keyOf(key: unknown): string {
  return storeKey(String(key));
}

function infoOf({ value, expiresAt }: StoreEntry<number>): RateLimitInfo {
  return { totalHits: value, resetTime: expiresAt! };
}

function defaultName(cluster: Cluster, settings: string): string {
  const counts = unnamedLimiters.get(cluster) ?? new Map<string, number>();
  const count = (counts.get(settings) ?? 0) + 1;
  if (count > MAX_EQUAL_LIMITERS) {
    throw new Error(
      `Cannot create a rate limit store as ${MAX_EQUAL_LIMITERS} unnamed limiters have the same window and limit: create each limiter once at startup, or pass { name }`,
    );
  }
  unnamedLimiters.set(cluster, counts.set(settings, count));
  return `rate-limit:${settings}:${count}`;
}
