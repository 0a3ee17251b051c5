/**
 * A secondary storage for Better Auth, which keeps its sessions, verifications and rate limits there.
 *
 * @module
 */
import { assertRange } from "../kit/pure/arguments.ts";
import { storeKey } from "./_entries.ts";
import type { AdapterHost } from "./_host.ts";
import { type AdapterOptions, checkArguments } from "./_options.ts";
import { StoreCalls } from "./_store_calls.ts";

export type { AdapterHost };
export type { AdapterOptions } from "./_options.ts";

/** Better Auth's contract. Times to live are in seconds. */
export interface SecondaryStorage {
  /** Reads a value linearizably; `null` if there is none. */
  get(key: string): Promise<string | null>;
  /** Deletes a value and returns it. Of concurrent callers on all members, only one gets it. */
  getAndDelete(key: string): Promise<string | null>;
  /** Writes a value. Without `ttl`, or with 0, it never expires; a negative one deletes it. */
  set(key: string, value: string, ttl?: number): Promise<void>;
  /** Deletes a value. */
  delete(key: string): Promise<void>;
  /** Adds 1 to a counter and returns it. `ttl` must be above 0, and applies only to a new counter. */
  increment(key: string, ttl: number): Promise<number>;
}

/**
 * Creates the option `secondaryStorage` of `betterAuth()`. Its entries are in the store
 * `better-auth`, unless `name` says otherwise.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { secondaryStorage } from "@ck/cluster/adapters/better-auth";
 * import { assertEquals } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ coordination: memory() });
 * const storage = secondaryStorage(cluster); // for betterAuth({ secondaryStorage: storage })
 * await storage.set("code", "1234", 60);
 * assertEquals([await storage.getAndDelete("code"), await storage.get("code")], ["1234", null]);
 * ```
 *
 * @param cluster A member, a client, a promise or a function: see {@link AdapterHost}.
 * @throws {TypeError | RangeError} When an argument is invalid, or `evict` is `"lru"`.
 */
export function secondaryStorage(
  cluster: AdapterHost,
  options: AdapterOptions = {},
): SecondaryStorage {
  const action = "create a secondary storage for Better Auth";
  checkArguments(action, cluster, options);
  if (options.evict === "lru") {
    throw new TypeError(
      `Cannot ${action} as evict: "lru" could evict the record of a revocation: set evict: "none"`,
    );
  }
  const calls = new StoreCalls<string | number>(cluster, action, () => "better-auth", options);
  const remove = (key: string) =>
    calls.run((store, signal) => store.delete(storeKey(key), { signal }));

  // Better Auth calls `increment` without `this`.
  return Object.freeze<SecondaryStorage>({
    get: (key) => calls.run((store, signal) => store.get(storeKey(key), { signal })).then(textOf),
    getAndDelete: (key) =>
      calls.run((store, signal) => store.take(storeKey(key), { signal })).then(textOf),
    async set(key, value, ttl) {
      const seconds = ttl ?? 0;
      if (seconds < 0) return await remove(key);
      assertRange("store a value of Better Auth", "ttl", seconds, { type: "number", min: 0 });
      const ttlMs = seconds * 1_000 || Infinity;
      await calls.run((store, signal) => store.set(storeKey(key), value, { ttlMs, signal }));
    },
    delete: remove,
    async increment(key, ttl) {
      assertRange("count a request of Better Auth", "ttl", ttl, { type: "number", above: 0 });
      const { value } = await calls.run((store, signal) =>
        store.increment(storeKey(key), 1, { ttlMs: ttl * 1_000, signal })
      );
      return value;
    },
  });
}

/** A counter reads as a string, as it does from Redis. */
function textOf(value: string | number | undefined): string | null {
  return typeof value === "number" ? String(value) : value ?? null;
}
