/**
 * Decides when calls stop waiting for a majority. A cache has an origin to fall back on, so its
 * calls fail at once during an outage, where those of other stores are retried.
 *
 * @module
 */
import { policyNamed } from "../coordination/core/state.ts";
import type { Caller } from "../coordination/engine.ts";
import { STORE_POLICIES } from "./caller/declarations.ts";

/** With a short lease, an election on busy machines can outlast two leases. */
const MIN_FAILOVER_MS = 5_000;
/** The wait of a call during an outage. It is not 0, since a member without a majority may still reach a key's leader. */
export const CUT_OFF_TIMEOUT_MS = 50;

/** How long the calls of a cache wait for a start. An ordinary one takes less, even that of a member which is its own only seed. */
export const MAX_START_MS = 10_000;

/** The time without a majority after which an election no longer explains it. */
export function failoverMs(local: Pick<Caller["local"], "failoverMs">): number {
  return Math.max(MIN_FAILOVER_MS, local.failoverMs);
}

/** Whether a store evicts. This process's declaration comes first, as an outage keeps it from being committed. */
export function isCache(context: Pick<Caller, "components" | "state">, store: string): boolean {
  const declared = context.components.find(STORE_POLICIES)?.all.get(store)?.policy.evict;
  if (declared !== undefined) return declared === "lru";
  return policyNamed(context.state, "stores", store)?.evict === true;
}
