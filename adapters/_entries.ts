/**
 * The entries of an adapter, under keys of any length.
 *
 * @module
 */
import type { StoreEntry } from "../cluster/mod.ts";
import { nodeCrypto } from "../kit/node_crypto.ts";
import { AWAIT_PENDING_WRITES, IF_EXISTS } from "../cluster/store/caller/arguments.ts";
import type { AdapterHost } from "./_host.ts";
import type { CacheOptions } from "./_options.ts";
import { StoreCalls, type StoreCallsOptions } from "./_store_calls.ts";

/** Keys of this length or more are hashed to exactly this length, so they cannot equal a plain key. */
const HASHED_LENGTH = 1_024;
/** What a hashed key keeps of the original, before the SHA-256 digest. */
const KEPT_LENGTH = HASHED_LENGTH - 64;

/** The store's key for a library's key, which often comes from a request and has no length limit. */
export function storeKey(key: string): string {
  if (key.length < HASHED_LENGTH) return key;
  return key.slice(0, KEPT_LENGTH) +
    nodeCrypto().createHash("sha256").update(key, "utf16le").digest("hex");
}

/** A store with keys of any length. A hashed key is stored with its value, so that it can be listed. */
export class Entries<V> {
  readonly #calls: StoreCalls<unknown>;
  readonly #from: CacheOptions["from"];
  readonly #isCache: boolean;

  constructor(
    cluster: AdapterHost,
    action: string,
    defaultName: string,
    options: CacheOptions & StoreCallsOptions,
  ) {
    this.#calls = new StoreCalls(cluster, action, () => defaultName, options);
    this.#from = options.from;
    this.#isCache = options.evict === "lru";
  }

  /** The time until an entry expires, in ms. */
  remainingMs(expiresAt: Date): number {
    return expiresAt.getTime() - this.#calls.wallMs();
  }

  async get(key: string): Promise<V | undefined> {
    return (await this.entry(key))?.value;
  }

  /** A linearizable read confirms a miss of `nearest`, so that a cache does not recompute what was just stored. */
  entry(key: string, { awaitsPendingWrites = false } = {}): Promise<StoreEntry<V> | undefined> {
    return this.#calls.run(async (store, signal) => {
      const stored = storeKey(key);
      const from = this.#from;
      const options = { signal, [AWAIT_PENDING_WRITES]: awaitsPendingWrites };
      const entry = (from === "nearest" && await store.entry(stored, { from, signal })) ||
        await store.entry(stored, from === "leader" ? { ...options, from } : options);
      return entry && { value: unwrap<V>(key, entry.value), expiresAt: entry.expiresAt };
    });
  }

  /** A TTL that has run out deletes the key. */
  set(key: string, value: V, ttlMs: number): Promise<void> {
    if (ttlMs <= 0) return this.delete(key);
    return this.#calls.write((store, signal) =>
      store.set(storeKey(key), wrap(key, value), { ttlMs, signal })
    );
  }

  /** Like {@link set}, but a cache returns `false` if it cannot store the value. */
  async offer(key: string, value: V, ttlMs: number): Promise<boolean> {
    try {
      await this.set(key, value, ttlMs);
      return true;
    } catch (error) {
      if (!this.#isCache || ttlMs <= 0) throw error;
      this.#calls.tolerate("a value was not cached", error);
      const { reason } = error as { readonly reason?: string };
      if (reason === "tooLarge" || reason === "full") {
        await this.delete(key).catch((error) =>
          this.#calls.tolerate("an outdated value stays cached", error)
        );
      }
      return false;
    }
  }

  /** Like {@link set}, but an absent key stays absent. */
  async replace(key: string, value: V, ttlMs: number): Promise<void> {
    if (ttlMs <= 0) return await this.delete(key);
    await this.#calls.write((store, signal) => {
      const options = { ttlMs, signal, [IF_EXISTS]: true };
      return store.set(storeKey(key), wrap(key, value), options);
    });
  }

  /** Like {@link set}, but only if the key has a value that `matches`. Returns whether it had. */
  replaceIf(key: string, value: V, ttlMs: number, matches: (old: V) => boolean): Promise<boolean> {
    return this.#calls.write(async (store, signal) => {
      const stored = storeKey(key);
      let isReplaced = false;
      await store.update(stored, (old) => {
        isReplaced = old !== undefined && matches(unwrap(key, old));
        if (!isReplaced) return old;
        return ttlMs <= 0 ? undefined : wrap(key, value);
      }, { signal });
      if (!isReplaced || ttlMs <= 0) return isReplaced;
      return await store.touch(stored, { ttlMs, signal });
    });
  }

  async touch(key: string, ttlMs: number): Promise<void> {
    if (ttlMs <= 0) await this.delete(key);
    else await this.#calls.run((store, signal) => store.touch(storeKey(key), { ttlMs, signal }));
  }

  delete(key: string): Promise<void> {
    return this.#calls.run((store, signal) => store.delete(storeKey(key), { signal }));
  }

  /** Deletes a key, and returns whether it existed. */
  take(key: string): Promise<boolean> {
    return this.#calls.run(async (store, signal) =>
      await store.take(storeKey(key), { signal }) !== undefined
    );
  }

  /** The timeout applies to each step, since the caller sets the pace. */
  async *list(prefix = ""): AsyncGenerator<[key: string, value: V]> {
    const scan = new AbortController();
    const options = { prefix: prefix.slice(0, KEPT_LENGTH), signal: scan.signal };
    let entries: AsyncIterator<[string, unknown]> | undefined;
    try {
      while (true) {
        const { done, value: entry } = await this.#calls.run((store) =>
          (entries ??= store.list(options)).next()
        );
        if (done) return;
        const [key, value] = (entry[0].length < HASHED_LENGTH ? entry : entry[1]) as [string, V];
        if (key.startsWith(prefix)) yield [key, value];
      }
    } finally {
      scan.abort();
      entries?.return?.().catch(() => {});
    }
  }

  /** A library's prefix may be empty or end in `*`, both of which the store's `clear` refuses. */
  async clear(prefix = ""): Promise<void> {
    if (prefix.length <= KEPT_LENGTH && !prefix.endsWith("*")) {
      await this.#calls.runLong((store, signal) =>
        store.clear(prefix === "" ? { signal } : { prefix, signal })
      );
    } else for await (const [key] of this.list(prefix)) await this.delete(key);
  }
}

function wrap(key: string, value: unknown): unknown {
  return key.length < HASHED_LENGTH ? value : [key, value];
}

function unwrap<V>(key: string, stored: unknown): V {
  return key.length < HASHED_LENGTH ? stored as V : (stored as [string, V])[1];
}
