import type { PartitionId } from "./coordination/placement/mod.ts";
import type { Cluster } from "./cluster.ts";
import type { Held } from "./coordination/leaderships.ts";
import type { Member } from "./coordination/view.ts";

/** The argument common to all hooks. */
export interface HookEvent {
  /** The calling member. Hooks can run before `join()` resolves. */
  readonly cluster: Cluster;
  /** The affected partition. */
  readonly partition: PartitionId;
  /** Aborts when the result is no longer needed. */
  readonly signal: AbortSignal;
}

/**
 * Callbacks that the cluster awaits, one at a time per partition. A hook that throws is logged and retried.
 */
export interface Hooks {
  /**
   * Load the partition's data, discarding any stale local data. The replica is in sync once this resolves. Except with
   * `gossip()`, the leader already sees this member as `adding`.
   */
  partitionAssigned?(event: HookEvent & { readonly from: readonly Member[] }): unknown;
  /** Delete the partition's local data. `to` are the new owners: the in-sync replicas, the leader first. */
  partitionUnassigned?(event: HookEvent & { readonly to: readonly Member[] }): unknown;
  /**
   * This member is the leader until `signal` aborts. Return immediately or work until then: in a graceful handoff,
   * the next leadership begins after your promise settles.
   */
  leaderElected?(event: HookEvent & Held): unknown;
}
