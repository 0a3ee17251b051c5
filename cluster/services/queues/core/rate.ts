/**
 * The rate limit of a key, as a sliding window log. Above a limit of 32, the claims within 1/32 of the
 * window share the time of the latest. That bounds the log, and only ever delays a claim.
 *
 * @module
 */
import type { QueuePolicy } from "../../../coordination/core/state.ts";

const BUCKETS = 32;

/** Pairs of a wall time and a number of claims, oldest first. */
export type Grants = number[];
type Rate = NonNullable<QueuePolicy["rate"]>;

/** The wall time from which another claim keeps within the limit. */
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

/** When a claim stops counting. Times are rounded down, so it counts for a millisecond more. */
export function endOfWindowMs(grantedMs: number, { windowMs }: Rate): number {
  return grantedMs + windowMs + 1;
}
