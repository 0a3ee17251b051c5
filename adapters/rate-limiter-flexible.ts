/**
 * A limiter for rate-limiter-flexible, which it imports: fixed windows, counted by each key's leader.
 *
 * @module
 */
import type { RateLimiterRes, RateLimiterStoreAbstract } from "rate-limiter-flexible";
// The library's index does not export its base class, and would bring its other stores into a bundle.
import UntypedResult from "rate-limiter-flexible/lib/RateLimiterRes.js";
import UntypedStore from "rate-limiter-flexible/lib/RateLimiterStoreAbstract.js";
import type { StoreEntry } from "../cluster/mod.ts";
import { CounterOptions, type LimiterOptions } from "./_counters.ts";
import { storeKey } from "./_entries.ts";
import type { AdapterHost } from "./_host.ts";
import { nearest } from "../kit/pure/nearest.ts";
import { ADAPTER_OPTIONS, checkArguments } from "./_options.ts";
import { StoreCalls } from "./_store_calls.ts";

export type { AdapterHost, LimiterOptions };
export type { AdapterOptions } from "./_options.ts";

const LIBRARY_OPTIONS = [
  "points",
  "duration",
  "keyPrefix",
  "blockDuration",
  "blockOnConsumed",
  "execEvenly",
  "execEvenlyMinDelayMs",
  "inMemoryBlockOnConsumed",
  "inMemoryBlockDuration",
  "insuranceLimiter",
];

/**
 * The options of `rate-limiter-flexible`, which are documented there.
 *
 * @internal
 */
type LibraryOptions = ConstructorParameters<typeof RateLimiterStoreAbstract>[0];

/**
 * The limiter of `rate-limiter-flexible`, which is documented there.
 *
 * @internal
 */
type LibraryLimiter = RateLimiterStoreAbstract;

/** Options of {@link flexibleLimiter}: those of the adapters, and the library's own, whose durations are in seconds. */
export type FlexibleLimiterOptions =
  & LimiterOptions
  & Omit<
    LibraryOptions,
    "storeClient" | "storeType" | "dbName" | "tableName" | "tableCreated"
  >;

/** A key's consumed points, and the time until they expire; -1 if they never do. */
type Count = readonly [points: number, remainingMs: number];

const Result = UntypedResult as unknown as typeof RateLimiterRes;
const Store = UntypedStore as unknown as new (options: object) => RateLimiterStoreAbstract;

/** The methods that the library's base class requires of a store. A key is a number if `keyPrefix` is empty. */
class ClusterLimiter extends Store {
  readonly #calls: StoreCalls<number>;
  readonly #callOptions: CounterOptions;

  constructor(
    cluster: AdapterHost,
    action: string,
    options: FlexibleLimiterOptions,
  ) {
    super(options);
    this.#callOptions = new CounterOptions(action, options);
    this.#calls = new StoreCalls(cluster, action, () => "rate-limiter-flexible", {
      ...options,
      persist: options.persist ?? false,
    });
  }

  /** Adds points, or with `isOverwrite` replaces them and their expiry. Like Redis, it takes numeric strings. */
  async _upsert(
    key: unknown,
    points: unknown,
    durationMs: number,
    isOverwrite = false,
  ): Promise<Count> {
    const [stored, amount] = [storeKey(String(key)), Number(points)];
    const ttlMs = durationMs > 0 ? durationMs : Infinity;
    return await this.#calls.run(async (store, signal) => {
      if (!isOverwrite) {
        const options = this.#callOptions.increment(ttlMs, this.points, signal);
        return this.#countOf(await store.increment(stored, amount, options));
      }
      await store.set(stored, amount, { ttlMs, signal });
      return [amount, ttlMs < Infinity ? ttlMs : -1];
    });
  }

  async _get(key: unknown): Promise<Count | null> {
    const stored = storeKey(String(key));
    const entry = await this.#calls.run((store, signal) =>
      store.entry(stored, this.#callOptions.read(signal))
    );
    return entry === undefined ? null : this.#countOf(entry);
  }

  async _delete(key: unknown): Promise<boolean> {
    const stored = storeKey(String(key));
    return await this.#calls.run((store, signal) => store.take(stored, { signal })) !== undefined;
  }

  _getRateLimiterRes(
    _key: unknown,
    changed: unknown,
    [points, remainingMs]: Count,
  ): RateLimiterRes {
    const isFirst = points === Number(changed);
    return new Result(Math.max(0, this.points - points), remainingMs, points, isFirst);
  }

  #countOf({ value, expiresAt }: StoreEntry<number>): Count {
    if (expiresAt === undefined) return [value, -1];
    return [value, Math.max(0, Math.ceil(expiresAt.getTime() - this.#calls.wallMs()))];
  }
}

/**
 * Creates a limiter in place of a `RateLimiterRedis`. As there, limiters with the same `keyPrefix`
 * share their counters. These are in the store `rate-limiter-flexible` unless `name` says otherwise,
 * and are not persisted in PostgreSQL unless `persist` is `true`.
 *
 * `consume` rejects with a `RateLimiterRes` over the limit. A `ClusterError` goes to the
 * `insuranceLimiter`, or else to the caller.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { flexibleLimiter } from "@ck/cluster/adapters/rate-limiter-flexible";
 * import { assertEquals } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ coordination: memory() });
 * const logins = flexibleLimiter(cluster, { keyPrefix: "logins", points: 5, duration: 60 });
 * assertEquals((await logins.consume("ada")).remainingPoints, 4);
 * ```
 *
 * @param cluster A member, a client, a promise or a function: see {@link AdapterHost}.
 * @throws {TypeError | RangeError} When an argument is invalid. The library throws an `Error` for its own options.
 * A misspelt option throws. Any other unknown one is ignored, as by the library's own stores.
 */
export function flexibleLimiter(
  cluster: AdapterHost,
  options: FlexibleLimiterOptions,
): LibraryLimiter {
  const action = "create a limiter for rate-limiter-flexible";
  const known = [...ADAPTER_OPTIONS, "confirm", ...LIBRARY_OPTIONS];
  // Applications pass on whole configurations, which the library's own stores accept.
  if (typeof options === "object" && options !== null) {
    // The library's `dbName` is near `name`, but is no misspelling.
    const entries = Object.entries(options)
      .filter(([name]) => name !== "dbName" && nearest(name, known) !== undefined);
    options = Object.fromEntries(entries) as FlexibleLimiterOptions;
  }
  checkArguments(action, cluster, options, known);
  return new ClusterLimiter(cluster, action, options);
}
