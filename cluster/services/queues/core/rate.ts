/**
 * The rate limit of a key, as a sliding window log of its claims. If the limit is above 32, all
 * claims within 1/32 of the window are logged at the time of the latest. That bounds the log, and
 * it can only delay a claim, never admit one too many.
 *
 * @module
 */
import type { QueuePolicy } from "../../../coordination/core/state.ts";

const BUCKETS = 32;

/** The log of a key's recent claims: pairs of a wall time and a number of claims, oldest first. */
export type Grants = number[];
type Rate = NonNullable<QueuePolicy["rate"]>;

/** Returns the wall time from which another claim stays within the limit. */
export function nextGrantMs(grants: Grants, rate: Rate): number {
  for (let at = grants.length - 2, count = 0; at >= 0; at -= 2) {
    if ((count += grants[at + 1]!) >= rate.limit) return endOfWindowMs(grants[at]!, rate);
  }
  return 0;
}

/** Records a claim, and forgets those that have left the window. */
export function addGrant(grants: Grants, rate: Rate, wallMs: number): void {
  while (grants.length > 0 && endOfWindowMs(grants[0]!, rate) <= wallMs) grants.splice(0, 2);
  const last = grants.length - 2;
  const bucketMs = rate.limit > BUCKETS ? rate.windowMs / BUCKETS : 1;
  if (last < 0 || Math.floor(wallMs / bucketMs) > Math.floor(grants[last]! / bucketMs)) {
    grants.push(wallMs, 1);
  } else {
    grants[last] = Math.max(grants[last]!, wallMs);
    grants[last + 1]!++;
  }
}

/**
 * Returns the wall time at which a claim leaves the window. Logged times are rounded down, so a
 * claim counts for one millisecond more.
 */
export function endOfWindowMs(grantedMs: number, { windowMs }: Rate): number {
  return grantedMs + windowMs + 1;
}
