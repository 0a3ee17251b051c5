/**
 * What the adapters on the store share: their options, and keys of any length.
 *
 * @module
 */
import { internalsOf } from "../cluster/internals.ts";
import type { Cluster, ReadOptions, Store, StoreEntry, StoreOptions } from "../cluster/mod.ts";
import { nodeCrypto } from "../kit/node_crypto.ts";
import { assertOptions } from "../kit/pure/arguments.ts";
import { misuse } from "../kit/pure/options.ts";

/** Keys of this length or more are hashed to exactly this length, so they cannot equal a plain key. */
const HASHED_LENGTH = 1_024;
/** What a hashed key keeps of the original, before the SHA-256 digest. */
const KEPT_LENGTH = HASHED_LENGTH - 64;
const NEAREST = Object.freeze({ from: "nearest" });

/** Options of every adapter on the store. */
export interface AdapterOptions extends Pick<StoreOptions, "evict" | "maxBytes"> {
  /** The name of the store that holds the entries. Adapters with the same name share them. */
  readonly name?: string;
}

/** Options of the adapters that serve as caches. */
export interface CacheOptions extends AdapterOptions, Pick<ReadOptions, "from"> {}

/** @throws {TypeError} When `cluster` is no `Cluster`, or an option is unknown. */
export function checkArguments(
  action: string,
  cluster: Cluster,
  options: AdapterOptions & Pick<ReadOptions, "from">,
  ownOptions: readonly string[] = [],
): void {
  internalsOf(cluster, action);
  assertOptions(action, options, ["name", "evict", "maxBytes", ...ownOptions]);
  const { from = "leader" } = options;
  if (from !== "leader" && from !== "nearest") {
    throw new TypeError(misuse(action, "'from' must be leader or nearest", from));
  }
}

/** Opens an adapter's store. */
export function openStore<V>(
  cluster: Cluster,
  defaultName: string,
  { name = defaultName, evict, maxBytes }: AdapterOptions,
): Store<V> {
  return cluster.store<V>(name, { evict, maxBytes } as StoreOptions);
}

/** The store's key for a library's key, which often comes from a request and has no length limit. */
export function storeKey(key: string): string {
  if (key.length < HASHED_LENGTH) return key;
  return key.slice(0, KEPT_LENGTH) +
    nodeCrypto().createHash("sha256").update(key, "utf16le").digest("hex");
}

/** A store with keys of any length. A hashed key is stored with its value, so that it can be listed. */
export class Entries<V> {
  readonly #store: Store<unknown>;
  readonly #readsLocally: boolean;

  constructor(cluster: Cluster, defaultName: string, options: CacheOptions) {
    this.#store = openStore(cluster, defaultName, options);
    this.#readsLocally = options.from === "nearest";
  }

  async get(key: string): Promise<V | undefined> {
    return (await this.entry(key))?.value;
  }

  /** The leader confirms a local miss, so that a cache does not recompute what was just stored. */
  async entry(key: string): Promise<StoreEntry<V> | undefined> {
    const stored = storeKey(key);
    const entry = (this.#readsLocally ? await this.#store.entry(stored, NEAREST) : undefined) ??
      await this.#store.entry(stored);
    if (entry === undefined || key.length < HASHED_LENGTH) {
      return entry as StoreEntry<V> | undefined;
    }
    return { ...entry, value: (entry.value as [string, V])[1] };
  }

  /** A TTL that has run out deletes the key. */
  set(key: string, value: V, ttlMs: number): Promise<void> {
    if (ttlMs <= 0) return this.delete(key);
    const stored = key.length < HASHED_LENGTH ? value : [key, value];
    return this.#store.set(storeKey(key), stored, { ttlMs });
  }

  async touch(key: string, ttlMs: number): Promise<void> {
    await (ttlMs <= 0 ? this.delete(key) : this.#store.touch(storeKey(key), { ttlMs }));
  }

  delete(key: string): Promise<void> {
    return this.#store.delete(storeKey(key));
  }

  /** Deletes a key, and returns whether it existed. */
  async take(key: string): Promise<boolean> {
    return await this.#store.take(storeKey(key)) !== undefined;
  }

  async *list(prefix = ""): AsyncGenerator<[key: string, value: V]> {
    for await (const entry of this.#store.list({ prefix: prefix.slice(0, KEPT_LENGTH) })) {
      const [key, value] = (entry[0].length < HASHED_LENGTH ? entry : entry[1]) as [string, V];
      if (key.startsWith(prefix)) yield [key, value];
    }
  }

  async clear(prefix = ""): Promise<void> {
    if (prefix.length <= KEPT_LENGTH) await this.#store.clear({ prefix });
    else for await (const [key] of this.list(prefix)) await this.delete(key);
  }
}
