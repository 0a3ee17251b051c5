import type { StorePolicyOptions } from "../../store/caller/arguments.ts";
import type { WriteOptions } from "../../store/types.ts";
import type { Session } from "../../client/data/session.ts";
import { clientStore } from "./store.ts";
import type { ClientStore } from "../../client/data/types.ts";

/**
 * The store of an adapter, whose library expects a write to outlast the loss of a member. Replicas
 * keep an `id` for five minutes, which is too much memory for counters and caches. So only the
 * writes whose repetition could restore a deleted value, or lose a result, get one.
 */
export function adapterStore<V>(
  session: Session,
  name: string,
  policy: StorePolicyOptions,
): ClientStore<V> {
  const store = clientStore<V>(session, name, {}, { policy, repeat: "atLeastOnce" });
  if (policy.evict === "lru") return store;
  const withId = (options?: WriteOptions) => ({ ...options, id: crypto.randomUUID() });
  return {
    ...store,
    set: (key, value, options) => store.set(key, value, withId(options)),
    take: (key, options) => store.take(key, withId(options)),
    update: (key, change, options) => store.update(key, change, withId(options)),
  };
}
