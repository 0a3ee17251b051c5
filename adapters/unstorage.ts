/**
 * A driver for unstorage, the storage layer of Nitro and Nuxt.
 *
 * @module
 */
import { isAnyArrayBuffer } from "node:util/types";
import { Entries } from "./_entries.ts";
import type { AdapterHost } from "./_host.ts";
import { type CacheOptions, checkArguments } from "./_options.ts";
import { assertRange } from "../kit/pure/arguments.ts";

export type { AdapterHost };
export type { AdapterOptions, CacheOptions } from "./_options.ts";

/** Options of {@link unstorageDriver}. */
export interface UnstorageDriverOptions extends CacheOptions {
  /** The time to live of items that are written without one, in seconds; 0 never expires. @default {0} */
  readonly ttl?: number;
}

/** The options of a write that the driver reads. */
export interface ItemOptions {
  /** The time to live, in seconds. With 0 the item never expires. The default is the driver's `ttl`. */
  readonly ttl?: number;
}

/** unstorage's driver contract. Only unstorage calls these methods. */
export interface UnstorageDriver {
  /** Names the driver in unstorage's messages. */
  readonly name: string;
  /** Tells unstorage that items expire. */
  readonly flags: { readonly ttl: boolean };
  /** Whether an item exists. */
  hasItem(key: string): Promise<boolean>;
  /** Reads a serialized item. */
  getItem(key: string): Promise<string | object | null>;
  /** Reads an item as `setItemRaw` took it. */
  getItemRaw(key: string): Promise<unknown>;
  /** Writes a serialized item. */
  setItem(key: string, value: string, options?: ItemOptions): Promise<void>;
  /** Writes bytes, or any other value that a store takes. */
  setItemRaw(key: string, value: unknown, options?: ItemOptions): Promise<void>;
  /** Deletes an item. */
  removeItem(key: string): Promise<void>;
  /** Returns the remaining time to live in seconds, if the item expires. */
  getMeta(key: string): Promise<{ ttl?: number } | null>;
  /** Lists the keys below a base, from the whole cluster. */
  getKeys(base?: string): Promise<string[]>;
  /** Deletes the items below a base. */
  clear(base?: string): Promise<void>;
}

/**
 * Creates a driver. Its items are in the store `unstorage`, unless `name` says otherwise: give each
 * mount a name of its own.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { unstorageDriver } from "@ck/cluster/adapters/unstorage";
 * import { assertEquals } from "@std/assert";
 * import { createStorage } from "unstorage";
 *
 * await using cluster = await Cluster.join({ coordination: memory() });
 * const storage = createStorage({ driver: unstorageDriver(cluster) });
 * await storage.setItem("users:ada", { theme: "dark" }, { ttl: 60 });
 * assertEquals(await storage.getKeys("users"), ["users:ada"]);
 * ```
 *
 * @param cluster A member, a client, a promise or a function: see {@link AdapterHost}.
 * @throws {TypeError | RangeError} When an argument is invalid.
 */
export function unstorageDriver(
  cluster: AdapterHost,
  options: UnstorageDriverOptions = {},
): UnstorageDriver {
  const action = "create an unstorage driver";
  checkArguments(action, cluster, options, ["from", "ttl"]);
  const { ttl = 0 } = options;
  assertRange(action, "ttl", ttl, { type: "number", min: 0 });
  const claimsEviction = options.name === undefined;
  const entries = new Entries<unknown>(cluster, action, "unstorage", {
    ...options,
    claimsEviction,
  });
  const get = async (key: string) => (await entries.get(key) ?? null) as string | object | null;
  const set = async (key: string, value: unknown, item?: ItemOptions) => {
    const seconds = item?.ttl ?? ttl;
    await entries.offer(key, storable(value), seconds ? seconds * 1_000 : Infinity);
  };

  return Object.freeze<UnstorageDriver>({
    name: "ck-cluster",
    flags: Object.freeze({ ttl: true }),
    hasItem: async (key) => await entries.get(key) !== undefined,
    getItem: get,
    getItemRaw: get,
    setItem: set,
    setItemRaw: set,
    removeItem: (key) => entries.delete(key),
    async getMeta(key) {
      const entry = await entries.entry(key);
      if (entry?.expiresAt === undefined) return entry === undefined ? null : {};
      return { ttl: Math.max(0, entries.remainingMs(entry.expiresAt) / 1_000) };
    },
    async getKeys(base) {
      const keys = [];
      for await (const [key] of entries.list(base)) keys.push(key);
      return keys;
    },
    clear: (base) => entries.clear(base),
  });
}

function storable(value: unknown): unknown {
  return isAnyArrayBuffer(value) ? new Uint8Array(value) : value;
}
