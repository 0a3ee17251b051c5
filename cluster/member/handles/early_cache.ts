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

/**
 * Returns a handle whose `getOrSet` computes without storing if it is a cache's, and has waited in vain.
 *
 * @param held A handle that `early` has wrapped.
 */
export function computingDuringStart<V>(
  held: Store<V>,
  early: EarlyCalls,
  isCache: () => boolean,
): Store<V> {
  const getOrSet: Store<V>["getOrSet"] = async (key, compute, options) => {
    try {
      return await held.getOrSet(key, compute, options);
    } catch (error) {
      // After the release, the error is that of the call itself.
      const hasWaited = early.isHolding && !options?.signal?.aborted && isOutage(error);
      if (!hasWaited || !isCache()) throw error;
    }
    const computing = Promise.resolve(compute());
    const signal = options?.signal;
    return deepStoredFormOf(await (signal ? abortable(computing, signal) : computing)) as V;
  };
  return Object.freeze<Store<V>>({
    ...held,
    getOrSet: (...args) => early.isHolding ? getOrSet(...args) : held.getOrSet(...args),
  });
}
