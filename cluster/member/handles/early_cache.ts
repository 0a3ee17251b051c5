/**
 * Lets a cache's `getOrSet` work on a member whose start waits, as it does for a missing majority.
 *
 * @module
 */
import { abortable } from "@std/async";
import { isOutage } from "../../coordination/errors.ts";
import type { EarlyCalls } from "./early_calls.ts";
import type { Store } from "../../store/types.ts";
import { deepStoredFormOf } from "../../store/value_forms.ts";

/** An ordinary start takes less, even that of a member which is its own only seed. */
const MAX_START_MS = 10_000;

/**
 * Returns a handle whose `getOrSet` computes without storing once the start has taken too long.
 *
 * @param held The handle `store`, as `early` has wrapped it.
 */
export function computingDuringStart<V>(
  store: Store<V>,
  held: Store<V>,
  early: EarlyCalls,
  timeoutMs: number = Infinity,
): Store<V> {
  if (held === store) return store;
  const getOrSet: Store<V>["getOrSet"] = async (key, compute, options) => {
    let hasStarted = false;
    const call = () => (hasStarted = true, store.getOrSet(key, compute, options));
    const waitMs = Math.min(timeoutMs, Math.max(0, MAX_START_MS - early.startingMs));
    try {
      return await early.hold(call, options, waitMs);
    } catch (error) {
      if (hasStarted || options?.signal?.aborted || !isOutage(error)) throw error;
    }
    const computing = Promise.resolve(compute());
    const signal = options?.signal;
    return deepStoredFormOf(await (signal ? abortable(computing, signal) : computing)) as V;
  };
  return Object.freeze<Store<V>>({
    ...held,
    getOrSet: (...args) => early.isHolding ? getOrSet(...args) : store.getOrSet(...args),
  });
}
