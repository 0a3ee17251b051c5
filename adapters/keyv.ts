/**
 * A storage adapter for Keyv 5 and 6, and so for cache-manager and NestJS.
 *
 * @module
 */
// deno-lint-ignore-file no-explicit-any -- Keyv 5 and 6 declare different results for the same methods.
import { EventEmitter } from "node:events";
import { Entries } from "./_entries.ts";
import type { AdapterHost } from "./_host.ts";
import { type CacheOptions, checkArguments } from "./_options.ts";

export type { AdapterHost };
export type { AdapterOptions, CacheOptions } from "./_options.ts";

/** Keyv's storage contract. Only Keyv calls these methods. */
export interface KeyvStore extends EventEmitter {
  /** Read by Keyv 5. */
  readonly opts: Record<string, unknown>;
  /** Set by Keyv. A second Keyv with another namespace causes a `TypeError`. */
  namespace: string | undefined;
  /** Reads a serialized value. */
  get(key: string): Promise<any>;
  /** Reads several concurrently. */
  getMany(keys: string[]): Promise<any[]>;
  /** Whether a key exists. */
  has(key: string): Promise<boolean>;
  /** Whether each key exists. */
  hasMany(keys: string[]): Promise<boolean[]>;
  /** Writes a serialized value. Without a TTL it never expires. `false`: a cache could not store it. */
  set(key: string, value: unknown, ttlMs?: number): Promise<boolean>;
  /** Writes several concurrently, not atomically. */
  setMany(entries: { key: string; value: unknown; ttl?: number }[]): Promise<any>;
  /** Deletes a key, and returns whether it existed. */
  delete(key: string): Promise<boolean>;
  /** Returns whether all keys existed to Keyv 5, and whether each did to Keyv 6. */
  deleteMany(keys: string[]): Promise<any>;
  /** Deletes the keys of this namespace. */
  clear(): Promise<void>;
  /** Yields the entries of this namespace. */
  iterator(): AsyncGenerator<any[], void>;
  /** Narrowed to what Keyv 6 declares. */
  listeners(event: string | symbol): any[];
  /** Narrowed likewise. */
  rawListeners(event: string | symbol): any[];
}

/**
 * Creates the store for one Keyv instance. Its entries are in the store `keyv`, unless `name` says
 * otherwise. Pass `evict: "lru"` for a cache.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { keyvStore } from "@ck/cluster/adapters/keyv";
 * import { assertEquals } from "@std/assert";
 * import Keyv from "keyv";
 *
 * await using cluster = await Cluster.join({ coordination: memory() });
 * const cache = new Keyv({ store: keyvStore(cluster, { evict: "lru" }) });
 * await cache.set("greeting", "hello", 60_000);
 * assertEquals(await cache.get("greeting"), "hello");
 * ```
 *
 * @param cluster A member, a client, a promise or a function: see {@link AdapterHost}.
 * @throws {TypeError | RangeError} When an argument is invalid.
 */
export function keyvStore(
  cluster: AdapterHost,
  options: CacheOptions = {},
): KeyvStore {
  const action = "create a Keyv store";
  checkArguments(action, cluster, options, ["from"]);
  const claimsEviction = options.name === undefined;
  return new ClusterKeyvStore(new Entries(cluster, action, "keyv", { ...options, claimsEviction }));
}

/** Takes relative TTLs, which Keyv 6 converts to. It requires the methods to be `async`. */
class ClusterKeyvStore extends EventEmitter implements KeyvStore {
  /** Keyv 5 offers `iterator()` only if the URL names a database that it knows. */
  readonly opts: Record<string, unknown> = { url: "@ck/cluster, in place of redis" };
  readonly #entries: Entries<unknown>;
  #namespace: string | undefined;
  #isKeyv6 = false;

  constructor(entries: Entries<unknown>) {
    super();
    this.#entries = entries;
  }

  get namespace(): string | undefined {
    return this.#namespace;
  }

  /** One Keyv may change its namespace. The only sign of a second is that it has added the same listener. */
  set namespace(namespace: string | undefined) {
    const listeners = this.listeners("error").map(String);
    if (namespace !== this.#namespace && new Set(listeners).size < listeners.length) {
      throw new TypeError(
        "Cannot share a Keyv store between namespaces as each would read and clear the other's entries: call keyvStore() once for each Keyv",
      );
    }
    this.#namespace = namespace;
  }

  /** Only Keyv 6 reads this. */
  get capabilities(): undefined {
    this.#isKeyv6 = true;
    return undefined;
  }

  /** The length keeps the namespace `a` apart from `a:b`. */
  get #prefix(): string {
    const namespace = String(this.namespace ?? "");
    return `${namespace.length}:${namespace}:`;
  }

  async get(key: string): Promise<unknown> {
    return await this.#entries.get(this.#prefix + key);
  }

  async getMany(keys: string[]): Promise<unknown[]> {
    return await Promise.all(keys.map((key) => this.get(key)));
  }

  async has(key: string): Promise<boolean> {
    return await this.get(key) !== undefined;
  }

  async hasMany(keys: string[]): Promise<boolean[]> {
    return await Promise.all(keys.map((key) => this.has(key)));
  }

  async set(key: string, value: unknown, ttlMs?: number): Promise<boolean> {
    return await this.#entries.offer(this.#prefix + key, value, ttlMs || Infinity);
  }

  async setMany(entries: { key: string; value: unknown; ttl?: number }[]): Promise<boolean[]> {
    return await Promise.all(entries.map(({ key, value, ttl }) => this.set(key, value, ttl)));
  }

  async delete(key: string): Promise<boolean> {
    return await this.#entries.take(this.#prefix + key);
  }

  async deleteMany(keys: string[]): Promise<boolean | boolean[]> {
    const existed = await Promise.all(keys.map((key) => this.delete(key)));
    return this.#isKeyv6 ? existed : existed.every(Boolean);
  }

  async clear(): Promise<void> {
    await this.#entries.clear(this.#prefix);
  }

  async *iterator(): AsyncGenerator<unknown[], void> {
    const prefix = this.#prefix;
    for await (const [key, value] of this.#entries.list(prefix)) {
      yield [key.slice(prefix.length), value];
    }
  }
}
