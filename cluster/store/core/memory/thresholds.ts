/**
 * The thresholds of a member's memory budget, for stores, objects and both queue engines. The
 * controller has two more, by which it moves replicas out of a small zone (`zone_limits.ts`).
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";

const USED = {
  /** Eviction is near, so followers report their reads of cached keys at once, not at intervals. */
  nearEviction: 0.5,
  /** Managed consumers get reports of the usage, and trim their events before anyone is warned. */
  trim: 0.75,
  /** Health warns that the budget is nearly full. */
  warning: 0.8,
  /** Even events that no listener has had the time to read are dropped. */
  graceEnd: 0.9,
  /** Eviction stops here, so that the next write does not start it again. */
  evictionTarget: 0.98,
  /** Large consumers cannot grow, and the failures of tasks and jobs are shortened. */
  full: 1,
  /** Eviction has fallen behind the writes in flight, so further writes wait. */
  throttle: 1.1,
  /**
   * The reserve usually ends, and large managed queues run only jobs that can free memory. A member
   * takes new replicas up to here, since a full member's successor must take its reserve too.
   */
  reserveEnd: 1.2,
  /** A failed task keeps no text of its error, so even the smallest tasks all fail before their queue is paced. */
  noErrorText: 1.2,
  /** Failing jobs of managed queues are slowed down, which leaves the rest of the reserve to others. */
  paceFailingJobs: 1.35,
  /** A large native queue claims only as many tasks as its successes pay for. */
  paceLargeQueues: 1.42,
  /** Every native queue is paced in that way. */
  paceAllQueues: 1.44,
  /** The reserve ends at the latest and nothing grows, so the data still fits into a successor. */
  exhausted: 1.45,
  /** Only a repair takes a member above this, within {@link REPAIR_LIMIT_SHARE}. */
  hardLimit: 1.5,
};

const SIZES = {
  /** A native queue below this size keeps whole failures until all queues are paced. */
  tinyQueue: 0.01,
  /** The events of all partitions shrink to this size at the threshold `trim`. */
  trimmedEvents: 0.015625,
  /** Rate limiters' unreplicated hits may take this much. Further hits go through the log. */
  pendingHits: 0.015625,
  /** One step of a managed consumer writes about this much at most, as the budget is checked between steps. */
  step: 0.03125,
  /** Writes wait while a member's uncommitted changes exceed this size. */
  uncommitted: 0.0625,
  /** The events of all partitions may take this much while there is room. */
  events: 0.125,
  /** A consumer of this size may not use the reserve, so no single one can exhaust it. */
  largeConsumer: 0.125,
  /** Small consumers may use this much above the budget, which is from `full` to `reserveEnd`. */
  reserve: 0.2,
  /** Health names a managed consumer of this size as the likely cause of a nearly full budget. */
  likelyCause: 0.25,
};

/** Each takes effect when the data reaches this share of the budget. Their reasons rely on their order. */
export const THRESHOLDS: Readonly<typeof USED> = /* @__PURE__ */ ascending(USED);

/** Each is the size of one part of the data, as a share of the budget. */
export const PORTIONS: Readonly<typeof SIZES> = /* @__PURE__ */ ascending(SIZES);

/** A repair may fill this share of the process's memory limit, since stored data that exceeds the budget must still move. */
export const REPAIR_LIMIT_SHARE = 0.5;

function ascending<Table extends Record<string, number>>(table: Table): Table {
  let previous = 0;
  for (const [name, share] of Object.entries(table)) {
    assert(share >= previous, `the share ${name} is no less than the one before it`);
    previous = share;
  }
  return table;
}
