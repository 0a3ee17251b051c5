/**
 * Recovers partitions whose in-sync set is unknown by comparing the surviving replicas.
 *
 * @module
 */
import type { PartitionChange } from "../core/commands.ts";
import { partitionsInRecovery } from "../core/replicas/rebalancer.ts";
import type { MemberId, State } from "../core/state.ts";
import type { ReplicaQuery, ReplicaReport } from "./replica_query.ts";

/** Queries any member, including this one. */
export type QueryReplicas = (addr: string, request: ReplicaQuery) => Promise<unknown>;

/**
 * Queries all members for their replicas of the partitions in recovery.
 *
 * @returns The changes to commit. Empty while a member is down, since it may have the newest
 * replica: recovery continues when it returns or is evicted.
 */
export async function recoverReplicas(
  state: State,
  ask: QueryReplicas,
): Promise<readonly PartitionChange[]> {
  const partitions = partitionsInRecovery(state);
  const { members, version, anew } = state;
  if (partitions.length === 0 || anew === true) return [];
  if (members.some(({ session }) => session === undefined)) return [];
  const request: ReplicaQuery = { type: "copies", partitions, reign: version };
  const responses = await Promise.all(
    members.map(async ({ id, addr }) => ({ id, held: await ask(addr, request) })),
  ) as readonly { readonly id: MemberId; readonly held: readonly ReplicaReport[] }[];
  return partitions.flatMap((partition): PartitionChange | [] => {
    const { number: on, synced, behind, persisted } = state.partitions[partition]!;
    const isKnown = ({ copy }: ReplicaReport) =>
      synced.some(({ member, added }) => copy === `${member}#${added}`);
    const copies = responses.flatMap(({ id, held }) =>
      held.flatMap((one) => one.partition === partition ? { id, ...one } : [])
    ).sort((a, b) => b.last[0] - a.last[0] || b.last[1] - a.last[1] || +isKnown(b) - +isKnown(a));
    const [newest, ...others] = copies;
    // An outdated replica never continues a partition that can be loaded.
    if (persisted !== undefined && !copies.some(isKnown)) {
      return { partition, on, chosen: true, synced: [], behind: [] };
    }
    if (newest === undefined) return { partition, on, chosen: true, empty: true, lost: true };
    if (!newest.isCarried) { // transfer the application-managed data first
      const placed = behind.map(({ member }) => member);
      return placed.includes(newest.id) ? [] : { partition, on, behind: [...placed, newest.id] };
    }
    // Until the database is repaired, the crash of one member must not cause a load.
    const equal = others.filter((one) =>
      persisted !== undefined && isKnown(one) && one.last.join() === newest.last.join()
    );
    return {
      partition,
      on,
      chosen: true,
      synced: [newest, ...equal].map(({ id }) => id),
      behind: others.filter((one) => !equal.includes(one)).map(({ id }) => id),
      ...(!isKnown(newest) && { lost: true }),
    };
  });
}
