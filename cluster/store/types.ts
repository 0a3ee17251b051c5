/**
 * The public interface of stores.
 *
 * @module
 */
import type { CallOptions } from "../../kit/calls.ts";
import type { UpdateInstruction } from "./update_results.ts";

/** Options of `cluster.store()`. `evict` and `maxBytes` are the store's policy in the whole cluster: naming either replaces both. */
export interface StoreOptions {
  /** The time to live of this handle's writes, in ms. @default {Infinity} */
  readonly ttlMs?: number;
  /**
   * How long each of this handle's calls may wait, in ms above 0. It then rejects with the `ClusterError`
   * `timeout`, and may still take effect. It applies to each step of `list`, and limits neither `clear`
   * nor the computation of `getOrSet`. The store itself gives up after 30 s, or a client's `timeoutMs`.
   *
   * @default {30_000}
   */
  readonly timeoutMs?: number;
  /**
   * `lru` makes the store a cache: its least recently used entries go when memory is short. Once the
   * lack of a majority has outlasted a failover, a cache's calls reject with `noMajority` at once.
   *
   * @default {"none"}
   */
  readonly evict?: "lru" | "none";
  /** The most bytes of this store on each member. Beyond it, entries are evicted or writes fail with `full`. @default {Infinity} */
  readonly maxBytes?: number;
  /**
   * With `postgres({ persist: true })`: whether the database holds this store, in the whole cluster.
   * `false` deletes its rows. If omitted, an existing store stays as it is.
   *
   * @default {true} but `false` for a new store with `evict: "lru"`
   */
  readonly persist?: boolean;
}

/** Options of the methods that write to a {@link Store}. */
export interface WriteOptions extends CallOptions {
  /** An idempotency key of 1 to 200 characters. For 5 minutes, the same call with the same key and id returns the first result and writes nothing. */
  readonly id?: string;
  /** `leader` resolves before the write is replicated and visible to other members; it may be lost if the leader fails. @default {"all"} */
  readonly confirm?: "all" | "leader";
  /** The time to live, in ms above 0; `Infinity` never expires. The default is the handle's `ttlMs`. */
  readonly ttlMs?: number;
}

/** Options of {@link Store.get}. */
export interface ReadOptions extends CallOptions {
  /**
   * By default a read is linearizable: this member serves it if its replica is provably current, and
   * otherwise asks the leader. `leader` always asks the leader. `nearest` reads this member's replica
   * if it has one, which may lag behind other members' writes, but not behind its own.
   */
  readonly from?: "leader" | "nearest";
}

/** Options of {@link Store.getOrSet}. */
export interface GetOrSetOptions extends ReadOptions {
  /** The time to live of a computed value, in ms. The default is the handle's `ttlMs`. */
  readonly ttlMs?: number;
}

/** Options of {@link Store.entries}. */
export interface EntriesOptions extends CallOptions {
  /** Only entries whose key this member leads at the moment they are yielded. @default {false} */
  readonly led?: boolean;
}

/** Options of {@link Store.list} and {@link Store.clear}. */
export interface PrefixOptions extends CallOptions {
  /**
   * Only keys that start with this. If it ends in a separator such as `:`, the call need not scan the store.
   * Omit it to select all keys: `undefined` causes a `TypeError`, and in `clear` so do `""` and a final `*`.
   */
  readonly prefix?: string;
}

/** A value and its expiry time. Frozen. */
export interface StoreEntry<V> {
  /** The stored value. */
  readonly value: V;
  /** `undefined`: it never expires. */
  readonly expiresAt: Date | undefined;
}

/**
 * A replicated map. Every method works on every member, and operations on one key are linearizable.
 * One member's calls on one key take effect in the order in which they were made, awaited or not.
 * A value is JSON data, which may contain `Uint8Array`, `Buffer`, `Date`, `Map`, `Set` and `bigint`,
 * of at most 8 MiB when encoded. A class instance is stored as the result of its `toJSON()`, or else
 * as a plain object. Promises, functions, non-finite numbers and instances without public data are refused. A key is a string of at most 4,096 characters.
 *
 * Invalid arguments and unknown options reject with a `TypeError` or `RangeError`. A call is retried for 30 s, and
 * then rejects with a `ClusterError` whose `reason` names the cause and whose `outcome` says
 * whether it may have happened. `tooLarge` and `full` reject without that wait.
 *
 * @example Usage
 * ```ts
 * import { Cluster, memory } from "@ck/cluster";
 * import { assertEquals } from "@std/assert";
 *
 * await using cluster = await Cluster.join({ coordination: memory() });
 * const codes = cluster.store<string>("codes", { ttlMs: 60_000 });
 * assertEquals(await codes.add("ada", "1234"), true);
 * assertEquals(await codes.touch("ada", { ttlMs: Infinity }), true);
 * assertEquals(await codes.entry("ada"), { value: "1234", expiresAt: undefined });
 * assertEquals(await codes.take("ada"), "1234");
 *
 * const pages = cluster.store<string>("pages", { evict: "lru" });
 * assertEquals(await pages.getOrSet("/news", () => "<h1>News</h1>"), "<h1>News</h1>");
 * assertEquals(await Array.fromAsync(pages.list()), [["/news", "<h1>News</h1>"]]);
 * assertEquals(await pages.clear({ prefix: "/n" }), 1);
 *
 * const hits = cluster.store<number>("hits");
 * assertEquals((await hits.increment("10.0.0.1", 1, { ttlMs: 60_000 })).value, 1);
 * ```
 */
export interface Store<V> {
  /** Reads a frozen copy of a value, which other reads may share; `undefined` if there is none. */
  get(key: string, options?: ReadOptions): Promise<V | undefined>;
  /** Reads a value with its expiry time. */
  entry(key: string, options?: ReadOptions): Promise<StoreEntry<V> | undefined>;
  /** Replaces the value and the TTL. */
  set(key: string, value: V, options?: WriteOptions): Promise<void>;
  /** Sets a value only if the key is absent, and returns whether it did. */
  add(key: string, value: V, options?: WriteOptions): Promise<boolean>;
  /** Deletes a key. */
  delete(key: string, options?: Omit<WriteOptions, "ttlMs">): Promise<void>;
  /** Deletes a key, and returns its value. Of concurrent callers only one gets it. */
  take(key: string, options?: Omit<WriteOptions, "ttlMs">): Promise<V | undefined>;
  /** Replaces the TTL without sending the value, and returns whether the key exists. */
  touch(key: string, options?: WriteOptions): Promise<boolean>;
  /**
   * Adds `amount` (default 1) to a number; an absent key counts as 0. The TTL is set only when the key is created.
   *
   * @throws {TypeError} When the value is not a number, or the sum is beyond `Number.MAX_SAFE_INTEGER`.
   */
  increment(key: string, amount?: number, options?: WriteOptions): Promise<StoreEntry<number>>;
  /**
   * Replaces a value by the result of `change`, and returns it; `undefined` deletes. Concurrent
   * callers take turns. `change` is synchronous, and may be called again. The option `ttlMs` applies
   * only when the key is created. `change` can return `withTtl(value, ttlMs)` to replace the TTL
   * too, or `UNCHANGED` to leave both alone, in which case the call returns the current value.
   */
  update(
    key: string,
    change: (old: V | undefined) => V | undefined | UpdateInstruction<V | undefined>,
    options?: WriteOptions,
  ): Promise<V | undefined>;
  /**
   * Reads a value, or computes and stores it. Concurrent misses in the whole cluster call `compute`
   * once, unless it throws, takes over 60 s, or its member fails. The value is returned without being
   * stored if it is `undefined` or too large, if the store is full or is a cache in an outage, or if the key was deleted or
   * cleared meanwhile. Every caller gets class instances in their stored form.
   */
  getOrSet(key: string, compute: () => V | PromiseLike<V>, options?: GetOrSetOptions): Promise<V>;
  /** Yields the entries of the whole cluster in no order: exactly once each key that exists throughout. */
  list(options?: PrefixOptions): AsyncIterableIterator<[key: string, value: V]>;
  /** Deletes the keys that {@link list} would yield, page by page, and returns how many. */
  clear(options?: PrefixOptions): Promise<number>;
  /** Yields the entries of this member's in-sync replicas in no order. Concurrent changes may or may not be seen. */
  entries(options?: EntriesOptions): AsyncIterableIterator<[key: string, value: V]>;
}
