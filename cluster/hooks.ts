import type { Clock } from "../kit/clock.ts";
import type { Logger } from "../kit/logger.ts";
import type { PartitionId } from "../coordination/placement/mod.ts";
import type { Cluster } from "./cluster.ts";
import { retryMsAfter } from "./core/hook_queue.ts";
import { nameOf } from "../coordination/core/state.ts";
import type { HoldingCall } from "./handoff/assignments.ts";
import type { Held, LeaderWork } from "../coordination/leaderships.ts";
import type { Member } from "../coordination/view.ts";

/** What every hook is told. */
export interface HookEvent {
  /** The member that calls: hooks run before `join()` resolves. */
  readonly cluster: Cluster;
  /** What it is about. */
  readonly partition: PartitionId;
  /** Aborts when the answer is not wanted any more. */
  readonly signal: AbortSignal;
}

/**
 * What the cluster asks of this member, and waits for. One at a time for a partition. What a hook throws is logged, and it is called again.
 */
export interface Hooks {
  /** Get the data of a partition. Begin from nothing: what lies here is old. It counts as a replica once this resolves. */
  partitionAssigned?(event: HookEvent & { readonly from: readonly Member[] }): unknown;
  /** Others have the data: delete it. `to` are the new owners: the in-sync replicas, the leader first. */
  partitionUnassigned?(event: HookEvent & { readonly to: readonly Member[] }): unknown;
  /**
   * This member leads, until `signal` aborts. You may return at once, or work until then: when a leadership is asked back, the next one
   * begins after your promise has settled.
   */
  leaderElected?(event: HookEvent & Held): unknown;
}

/** Has the application get or delete the data of a partition. */
export async function carryByHooks(
  cluster: Cluster,
  hooks: Hooks,
  partition: PartitionId,
  { type, from, signal }: HoldingCall,
): Promise<void> {
  const event = { cluster, partition, signal };
  if (type === "unassigned") {
    return void await hooks.partitionUnassigned?.({ ...event, to: cluster.replicas(partition) });
  }
  const members = from.flatMap((id) =>
    cluster.members.find(({ name }) => name === nameOf(id)) ?? []
  );
  await hooks.partitionAssigned?.({ ...event, from: Object.freeze(members) });
}

/** Calls `leaderElected` for each leadership, and again after it has thrown. */
export function leadByHook(
  cluster: Cluster,
  { hooks, clock, logger }: {
    readonly hooks: Hooks;
    readonly clock: Clock;
    readonly logger: Logger;
  },
): LeaderWork {
  return async (partition, { token, signal }) => {
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        await hooks.leaderElected?.({
          cluster,
          partition: partition as PartitionId,
          token,
          signal,
        });
        return;
      } catch (error) {
        if (signal.aborted) {
          if (error === signal.reason || (error as Error | undefined)?.name === "AbortError") {
            return;
          }
          throw error;
        }
        logger.error("a hook failed; it is called again", {
          partition,
          hook: "leaderElected",
          error,
        });
      }
      await new Promise<void>((resolve) => {
        const end = () => {
          cancel();
          signal.removeEventListener("abort", end);
          resolve();
        };
        const cancel = clock.setTimer(retryMsAfter(failures), end);
        signal.addEventListener("abort", end);
      });
    }
  };
}
