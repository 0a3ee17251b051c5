import { shareEvenly } from "./_even.ts";
import { type PlacementMember, type ReplicaSet, sortMembers } from "./member.ts";
import type { PartitionId } from "./partition_id.ts";

/** What leaders are chosen from. */
export interface ElectionInput {
  /** All members, in any order. */
  readonly members: Iterable<PlacementMember>;
  /**
   * The current assignment, indexed by partition. The first replica leads, unless the partition
   * needs a leader.
   */
  readonly current: readonly ReplicaSet[];
  /** Partitions that need a leader. @default Those whose first replica does not live */
  readonly partitions?: Iterable<PartitionId>;
}

/**
 * Chooses leaders for leaderless partitions among live in-sync replicas. Leader counts relative to
 * weight become as even as possible without changing other leaders. A draining member is the last
 * resort.
 *
 * @example Usage
 * ```ts ignore
 * electLeaders({
 *   members: [{ name: "a", live: false }, { name: "b" }, { name: "c" }],
 *   current: [{ replicas: ["a", "b", "c"] }, { replicas: ["b", "a"] }],
 * }); // [{ partition: 0, leader: "c" }], as b leads already
 * ```
 *
 * @returns The new leaders, by partition. One that no living member has all data of is left out.
 * @throws {RangeError} If a weight is out of range.
 */
export function electLeaders(
  input: ElectionInput,
): readonly { readonly partition: PartitionId; readonly leader: string }[] {
  const members = sortMembers("choose leaders", input.members);
  const live = new Map<string, number>();
  for (const [i, { name, live: lives }] of members.entries()) if (lives) live.set(name, i);
  const loads = members.map(() => 0);
  const open: PartitionId[] = [];
  const leaderless = input.partitions && new Set(input.partitions);
  for (const [id, { replicas: [first] }] of input.current.entries()) {
    const leader = first === undefined ? undefined : live.get(first);
    const partition = id as PartitionId;
    if (leaderless ? leaderless.has(partition) : leader === undefined) open.push(partition);
    else if (leader !== undefined) loads[leader]!++;
  }
  const candidates = open.map((partition) =>
    [...new Set(input.current[partition]!.replicas)].flatMap((name) => live.get(name) ?? [])
  );
  const leaders = shareEvenly(candidates, loads, members.map(({ weight }) => weight));
  return Object.freeze(open.flatMap((partition, i) => {
    const leader = members[leaders[i]!]?.name;
    return leader === undefined ? [] : Object.freeze({ partition, leader });
  }));
}
