import type { Clock } from "../../kit/clock.ts";
import type { Logger } from "../../kit/logger.ts";
import type { PartitionId } from "../coordination/placement/mod.ts";
import { retryMsAfter } from "./core/hook_queue.ts";
import { nameOf } from "../coordination/core/state.ts";
import type { AssignmentCall } from "./handoff/assignments.ts";
import type { Held, LeaderWork } from "../coordination/leaderships.ts";
import type { Member } from "../coordination/view.ts";
import type { ClusterReader } from "./cluster_access.ts";

/** The part of the argument that all hooks share. */
export interface HookArgument {
  readonly cluster: ClusterReader;
  readonly partition: PartitionId;
  readonly signal: AbortSignal;
}

/** The public `Hooks`, typed without a dependency on the `Cluster` class. */
export interface MemberHooks {
  partitionAssigned?(event: HookArgument & { readonly from: readonly Member[] }): unknown;
  partitionUnassigned?(event: HookArgument & { readonly to: readonly Member[] }): unknown;
  leaderElected?(event: HookArgument & Held): unknown;
}

/** Calls `partitionAssigned` or `partitionUnassigned`. */
export async function runAssignmentHook(
  cluster: ClusterReader,
  hooks: MemberHooks,
  partition: PartitionId,
  { type, from, signal }: AssignmentCall,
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

/** Calls `leaderElected` for each leadership, and retries it with backoff. */
export function leaderHookWork(
  cluster: ClusterReader,
  { hooks, clock, logger }: {
    readonly hooks: MemberHooks;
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
        logger.error("a hook failed and will be retried", {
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
