/**
 * A store for express-rate-limit and hono-rate-limiter: fixed windows, counted by each key's leader.
 *
 * @module
 */
import type { StoreEntry, WriteOptions } from "../cluster/mod.ts";
import { checkedTtlMs } from "../cluster/store/caller/arguments.ts";
import { CounterOptions, type LimiterOptions } from "./_counters.ts";
import { storeKey } from "./_entries.ts";
import type { AdapterHost } from "./_host.ts";
import { checkArguments } from "./_options.ts";
import { StoreCalls } from "./_store_calls.ts";
import { defaultName } from "./rate-limit/default_name.ts";
import { limiterKey, LocalLimiter, type LocalLimiterOptions } from "./rate-limit/local_limiter.ts";
import { assertRange } from "../kit/pure/arguments.ts";

export type { AdapterHost, LimiterOptions };
export type { AdapterOptions } from "./_options.ts";

/** Options of {@link rateLimitStore}. */
export interface RateLimitStoreOptions extends LimiterOptions {
  /** See {@link LimiterOptions.confirm}. With a `tolerance` or a function as `limit`, the leader logs every count. @default {"all"} */
  readonly confirm?: "all" | "leader";
  /**
   * The fraction of the limit by which a client may exceed it, from 0 to 1. Each member then counts
   * its share of that excess locally and sends it in batches, so that requests do not wait for the
   * leader. A client within its limit is never refused. At most `limit × (1 + tolerance)` requests
   * pass in a window, also while members join, close or crash.
   *
   * Counting stays exact on a client of the cluster, if the limit is a function, or if
   * `limit × tolerance` is less than the number of members.
   *
   * @example Usage
   * ```ts
   * import { Cluster, memory } from "@ck/cluster";
   * import { rateLimitStore } from "@ck/cluster/adapters/rate-limit";
   * import { rateLimit } from "express-rate-limit";
   *
   * await using cluster = await Cluster.join({ coordination: memory() });
   * const store = rateLimitStore(cluster, { name: "api", tolerance: 0.1 });
   * const middleware = rateLimit({ windowMs: 60_000, limit: 600, store }); // 600 to 660 pass
   * ```
   *
   * @default {0}
   */
  readonly tolerance?: number;
}

/** A client's count in its current window. */
export interface RateLimitInfo {
  /** Requests on all members. With a `tolerance`, those that this member knows of. */
  readonly totalHits: number;
  /** When the window ends, by `Date.now()` even if the member runs in virtual time. */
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
  /** Takes a request back. A count never falls below 0. A failure is logged, and the request stays counted. */
  decrement(key: string): Promise<void>;
  /** Ends a client's window. */
  resetKey(key: string): Promise<void>;
  /** Ends all windows of this limiter. */
  resetAll(): Promise<void>;
}

/**
 * Creates the store for one limiter. Limiters with the same `name` share their counters. Without a
 * name, members match their limiters by window, limit and order of creation. Counters are not
 * persisted in PostgreSQL unless `persist` is `true`.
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
 * @param cluster A member, a client, a promise or a function: see {@link AdapterHost}.
 * @throws {TypeError | RangeError} When an argument is invalid, or `cluster` is a function and `name` is missing.
 */
export function rateLimitStore(
  cluster: AdapterHost,
  options: RateLimitStoreOptions = {},
): RateLimitStore {
  const action = "create a rate limit store";
  checkArguments(action, cluster, options, ["confirm", "tolerance"]);
  const { tolerance = 0 } = options;
  assertRange(action, "tolerance", tolerance, { type: "number", min: 0, max: 1 });
  const callOptions = new CounterOptions(action, options);
  // Default names would follow the order of first use, which differs between copies.
  if (typeof cluster === "function" && options.name === undefined) {
    throw new TypeError(
      `Cannot ${action} as one that connects on first use needs a name: pass { name }`,
    );
  }
  let settings = "";
  let ttlMs = 0;
  /** The bound of a tolerance needs every count in the log, so such a limiter names no limit. */
  let hitLimit: unknown;
  const hitOptions = (signal: AbortSignal) => callOptions.increment(ttlMs, hitLimit, signal);
  let localOptions: LocalLimiterOptions | undefined;
  let localId: string | undefined;
  const open = () =>
    new StoreCalls<number>(cluster, action, defaultName(settings), {
      ...options,
      persist: options.persist ?? false,
    });
  let calls = options.name === undefined ? undefined : open();

  function counters(): StoreCalls<number> {
    if (calls !== undefined && ttlMs > 0) return calls;
    throw new Error("Cannot use a rate limit store as no limiter has initialized it");
  }

  /** `undefined` without a tolerance, on a client, and until the member has started. */
  function startLocal(): LocalLimiter | undefined {
    const { engine, name } = counters();
    if (localOptions === undefined || engine === undefined) return undefined;
    localId ??= limiterKey(name, localOptions);
    return LocalLimiter.of(engine, counters(), localOptions, localId);
  }

  /** Like `startLocal`, but `undefined` for an idle limiter, which has no counts. */
  function local(): LocalLimiter | undefined {
    const { engine } = counters();
    return localId === undefined ? startLocal() : LocalLimiter.find(engine!, localId);
  }

  return Object.freeze<RateLimitStore>({
    get prefix() {
      return `${options.name ?? calls?.name ?? ""}\0`;
    },
    init({ windowMs, limit }) {
      assertRange("limit requests", "windowMs", windowMs, { type: "finite number", above: 0 });
      settings = `${windowMs}:${typeof limit === "number" ? limit : "dynamic"}`;
      calls ??= open();
      ttlMs = windowMs;
      hitLimit = tolerance === 0 ? limit : undefined;
      localOptions = localOptionsOf(limit, windowMs, tolerance, callOptions.confirm);
      localId = undefined;
      startLocal();
    },
    async get(key) {
      local()?.flush(keyOf(key));
      const entry = await counters().run((store, signal) =>
        store.entry(keyOf(key), callOptions.read(signal))
      );
      if (entry === undefined) return undefined;
      const unsent = local()?.unsent(keyOf(key), Number(entry.expiresAt)) ?? 0;
      return infoOf(counters(), { ...entry, value: entry.value + unsent }, 0);
    },
    async increment(key) {
      const counted = startLocal()?.hit(keyOf(key));
      const hit = counted instanceof Promise ? await counted : counted;
      if (hit !== undefined) {
        return infoOf(counters(), { value: hit.totalHits, expiresAt: new Date(hit.endMs) }, 1);
      }
      const entry = await counters().run((store, signal) =>
        store.increment(keyOf(key), 1, hitOptions(signal))
      );
      return infoOf(counters(), entry, 1);
    },
    async decrement(key) {
      if (!local()?.takeBack(keyOf(key))) await decrement(counters(), keyOf(key), hitOptions);
    },
    async resetKey(key) {
      local()?.delete(keyOf(key));
      await counters().run((store, signal) => store.delete(keyOf(key), { signal }));
    },
    async resetAll() {
      local()?.clear();
      await counters().runLong((store, signal) => store.clear({ signal }));
    },
  });
}

function localOptionsOf(
  limit: unknown,
  windowMs: number,
  tolerance: number,
  confirm: "all" | "leader",
): LocalLimiterOptions | undefined {
  if (typeof limit !== "number" || checkedTtlMs(windowMs) === 0) return undefined;
  const excess = Math.floor(limit * tolerance);
  if (!(excess >= 1 && excess < Infinity)) return undefined;
  return { limit: Math.floor(limit), windowMs: Math.ceil(windowMs), excess, confirm };
}

/**
 * One pipelined write, like an increment; an `update` would fall behind. If the window has ended or
 * was reset, the count is negative until it is repaired. An increment that arrives in between
 * cancels out, exactly as if it had preceded the decrement.
 */
function decrement(
  calls: StoreCalls<number>,
  key: string,
  optionsOf: (signal: AbortSignal) => WriteOptions,
): Promise<void> {
  return calls.run(async (store, signal) => {
    const sentMs = Math.floor(calls.wallMs());
    const options = optionsOf(signal);
    const { value, expiresAt } = await store.increment(key, -1, options);
    if (value >= 0) return;
    const hasStartedWindow = Number(expiresAt) - options.ttlMs! >= sentMs;
    const zero = hasStartedWindow ? undefined : 0;
    await store.update(key, (hits) => hits !== undefined && hits < 0 ? zero : hits, { signal });
  }).catch((error) => calls.tolerate("a rate limiter could not take a request back", error));
}

/** A `keyGenerator` may return a numeric id, or `undefined` for a missing header. */
function keyOf(key: unknown): string {
  return storeKey(String(key));
}

function infoOf(
  calls: StoreCalls<number>,
  { value, expiresAt }: StoreEntry<number>,
  minHits: number,
): RateLimitInfo {
  return { totalHits: Math.max(minHits, value), resetTime: calls.onSystemClock(expiresAt!) };
}
