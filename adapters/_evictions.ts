/**
 * Keeps an adapter that is a cache from evicting the entries of one that is not. Eviction is the
 * policy of a whole store, and adapters of one kind share a store by default.
 *
 * @module
 */
import type { Caller } from "../cluster/coordination/engine.ts";
import { redeclareInProcess } from "../cluster/member/handles/redeclarations.ts";
import { isCache } from "../cluster/store/outages.ts";
import { trimOldest } from "../kit/pure/trim_oldest.ts";
import type { ReadyHost } from "./_host.ts";
import type { AdapterOptions } from "./_options.ts";

/** A program may create an adapter with a new name for each tenant. */
const MAX_STORES = 2_048;

interface Claim {
  readonly isCache: boolean;
  isReplaced: boolean;
}

/** The adapter that last opened each store, for each member or client. */
const claims = new WeakMap<ReadyHost, Map<string, Claim>>();

/**
 * Call it while the adapter is created. One that Vite creates again replaces its predecessor.
 *
 * @returns A function that throws a `TypeError` if another adapter of the store disagrees on `evict`.
 */
export function evictionCheck(
  action: string,
  { name, evict }: AdapterOptions,
): (host: ReadyHost, store: string) => void {
  const claim = { isCache: evict === "lru", isReplaced: false };
  redeclareInProcess(`${action} ${name}`)(() => claim.isReplaced = true);
  return (host, store) => {
    const stores = claims.get(host) ?? new Map<string, Claim>();
    const other = stores.get(store);
    if (other?.isReplaced === false && other.isCache !== claim.isCache) {
      throw disagreement(action, store);
    }
    stores.delete(store);
    claims.set(host, stores.set(store, claim));
    trimOldest(stores, MAX_STORES);
  };
}

/**
 * Checks an adapter against the policy that another process, or an earlier deploy, has committed.
 * One with a `name` or a policy of its own has chosen its store's policy.
 *
 * @throws {TypeError} If the adapter's default store evicts.
 */
export function assertNoInheritedEviction(
  action: string,
  { name, evict, maxBytes }: AdapterOptions,
  context: Caller,
  store: string,
): void {
  if ((name ?? evict ?? maxBytes) !== undefined) return;
  if (isCache(context, store)) throw disagreement(action, store);
}

export function disagreement(action: string, store: string): TypeError {
  const quoted = JSON.stringify(store);
  return new TypeError(
    `Cannot ${action} as two adapters, of this deploy or an earlier one, share the store ${quoted} and only one has evict: "lru", which would evict the entries of both. ` +
      `Give the cache its own 'name', clear its old entries from ${quoted}, and set evict: "none" on the other adapter`,
  );
}
