/**
 * The controller's decisions for a cluster that persists its data in a database.
 *
 * @module
 */
import type { PartitionChange } from "../commands.ts";
import { hasFeature } from "../features.ts";
import { canHostReplicas } from "../replicas/planning.ts";
import type { MemberId, State } from "../state.ts";

/** Whether persistence can be switched on: all members have the option, including those that are down. */
export function isPersistenceDue(state: State): boolean {
  return state.persistence === undefined && hasFeature(state, "databasePersistence") &&
    state.members.length > 0 &&
    state.members.every(({ persists }) => persists);
}

/** Whether a partition is being loaded from the database. */
export function awaitsLoads({ persistence, partitions }: State): boolean {
  return persistence !== undefined && partitions.some(({ loading }) => loading);
}

/** The number of replicas on each member that can take more. */
export function replicaCounts({ members, partitions }: State): Map<MemberId, number> {
  const counts = new Map(members.filter(canHostReplicas).map(({ id }) => [id, 0]));
  for (const { inSync, lagging } of partitions) {
    for (const { member } of [...inSync, ...lagging]) {
      if (counts.has(member)) counts.set(member, counts.get(member)! + 1);
    }
  }
  return counts;
}

/**
 * Assigns each persisted partition without a live in-sync replica to the member with the fewest
 * replicas. A partition in recovery waits for its end, since the database may have lost writes.
 */
export function dueLoads(state: State): readonly PartitionChange[] {
  if (state.persistence === undefined) return [];
  const live = new Set(state.members.flatMap(({ id, session }) => session ? id : []));
  // The database lacks the data of hooks and `provide`, whose holders may return until they are evicted.
  const hasOwnData = state.members.some(({ hasAppData }) => hasAppData);
  let counts: Map<MemberId, number> | undefined;
  return state.partitions.flatMap((record, partition) => {
    const { persistedGeneration, recovering, loading, inSync, lagging, version: expectedVersion } =
      record;
    if (persistedGeneration === undefined || recovering || (hasOwnData && inSync.length > 0)) {
      return [];
    }
    const holders = loading && inSync.length === 0 ? lagging : inSync;
    if (holders.some(({ member }) => live.has(member))) return [];
    counts ??= replicaCounts(state);
    if (counts.size === 0) return [];
    const [load, count] = [...counts].reduce((a, b) => b[1] < a[1] ? b : a);
    counts.set(load, count + 1);
    return { partition, expectedVersion, load };
  });
}

/**
 * A member that is down, if no member that is down has a replica with data, as after a
 * load. Waiting for their return would only delay replication to their successors.
 */
export function replacedMember(
  { persistence, rebootstrapped, members, partitions }: State,
): MemberId | undefined {
  if (persistence === undefined || rebootstrapped) return undefined;
  const down = members.flatMap(({ id, session, isNew, weight, quarantine }) =>
    session || isNew || weight === 0 || quarantine ? [] : id
  );
  const isAwaited = down.length === 0 ||
    partitions.some(({ hasData, recovering, inSync, lagging }) =>
      recovering || (hasData && [...inSync, ...lagging].some(({ member }) => down.includes(member)))
    );
  return isAwaited ? undefined : down[0];
}
