import { assertInteger } from "../../../kit/pure/options.ts";
import { describe } from "./_describe.ts";
import { LeaderNetwork } from "./_leader_network.ts";
import { type PlacementMember, type ReplicaSet, sortMembers } from "./member.ts";
import type { Move } from "./moves.ts";
import { MAX_PARTITIONS, type PartitionId } from "./partition_id.ts";
import { place } from "./_place.ts";

/** What a plan is made from. */
export interface PlanInput {
  /** All members, in any order. */
  readonly members: Iterable<PlacementMember>;
  /** How many partitions there are: 1 to 4,096. */
  readonly partitions: number;
  /** Replicas per partition, including the leader: 1 to 7. */
  readonly replicas: number;
  /**
   * How many must be on live members, 1 to `replicas`. The rest may stay on members that are down.
   *
   * @default {1}
   */
  readonly minReplicas?: number;
  /** The current assignment, indexed by partition. @default {[]} */
  readonly current?: readonly ReplicaSet[];
}

/** The target assignment and the moves that reach it. Frozen. */
export interface Plan {
  /** Each partition's target replicas, leader first. A new leader takes over once it is in sync. */
  readonly replicas: readonly (readonly string[])[];
  /** Missing replicas, most urgent first. They are never delayed. */
  readonly repairs: readonly Move[];
  /** Balancing moves, those off draining members first. */
  readonly moves: readonly Move[];
  /** Excess replicas, to be deleted once the others are in sync. */
  readonly surplus: readonly { readonly partition: PartitionId; readonly member: string }[];
  /** Partitions that have lost all in-sync replicas. */
  readonly lost: readonly PartitionId[];
}

/**
 * Plans each partition's replicas and leader. The result is deterministic and independent of member
 * order.
 *
 * Goals, by priority:
 * 1. A partition's replicas are on different members, in as many zones as `maxReplicas` allows.
 * 2. Each member has its weighted share of replicas and of leaders, rounded down or up.
 * 3. As few replicas as possible move, then as few leaders as possible change.
 *
 * Members that are down keep their replicas, up to their share, which may limit these goals.
 *
 * @example Usage
 * ```ts ignore
 * const before = plan({ members: [{ name: "a" }, { name: "b" }], partitions: 64, replicas: 1 });
 * const after = plan({
 *   members: [{ name: "a" }, { name: "b" }, { name: "c" }],
 *   partitions: 64,
 *   replicas: 1,
 *   current: before.replicas.map((replicas) => ({ replicas })),
 * });
 *
 * assertEquals(after.moves.length, 21); // a third of 64, all to c
 * ```
 *
 * @throws {RangeError} If a number is out of range.
 */
export function plan(input: PlanInput): Plan {
  const action = "plan partitions";
  const { partitions, replicas, minReplicas = 1, current = [] } = input;
  assertInteger(action, "partitions", partitions, MAX_PARTITIONS);
  assertInteger(action, "replicas", replicas, 7);
  assertInteger(action, "minReplicas", minReplicas, replicas);
  const sorted = sortMembers(action, input.members);
  // Those that may hold something come first.
  const members = [
    ...sorted.filter(({ weight }) => weight > 0),
    ...sorted.filter(({ weight }) => weight === 0),
  ];
  const numbers = new Map(members.map(({ name }, i) => [name, i]));
  const known = (names: readonly string[] = []) => names.flatMap((name) => numbers.get(name) ?? []);
  const now = Array.from({ length: partitions }, (_, partition) => {
    const { replicas = [], lagging } = current[partition] ?? {};
    const inSync = [...new Set(known(replicas))];
    return {
      inSync,
      all: [...new Set([...inSync, ...known(lagging)])],
      offline: inSync.length > 0 && !inSync.some((member) => members[member]!.live),
    };
  });

  const { holders, shares } = place(members, now, { replicas, minReplicas });
  const leaders = new LeaderNetwork(
    members.map(({ live }, i) => live ? shares[i] ?? 0 : 0),
    now.map(({ inSync, offline }, partition) => ({
      members: offline ? [] : holders[partition]!.filter((member) => members[member]!.live),
      leader: inSync[0] ?? -1,
      inSync,
    })),
  ).choose();
  return describe({ members, current: now, holders, leaders }, current);
}
