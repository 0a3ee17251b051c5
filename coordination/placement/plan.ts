import { assertInteger } from "../../kit/pure/options.ts";
import { describe } from "./_describe.ts";
import { LeaderNetwork } from "./_leader_network.ts";
import { type Copies, type Holder, sortHolders } from "./member.ts";
import type { Move } from "./moves.ts";
import { MAX_PARTITIONS, type PartitionId } from "./partition_id.ts";
import { place } from "./_place.ts";

/** What a plan is made from. */
export interface PlanInput {
  /** All members, in any order. */
  readonly members: Iterable<Holder>;
  /** How many partitions there are: 1 to 4,096. */
  readonly partitions: number;
  /** How many copies there should be of each, the leader's included: 1 to 7. */
  readonly replicas: number;
  /** How many of them must be on members that live; others keep their place until they are back. 1 to `replicas`. @default {1} */
  readonly minReplicas?: number;
  /** Who has each partition today; the index is its number. @default {[]} nobody has anything */
  readonly today?: readonly Copies[];
}

/** Who is to hold what, and how to get there. Frozen. */
export interface Plan {
  /** Who is to hold each partition, the leader first. A new leader leads once it has the data. */
  readonly replicas: readonly (readonly string[])[];
  /** Copies that are missing, the most urgent first. They wait for nothing. */
  readonly repairs: readonly Move[];
  /** Copies that only change places, those of members that drain first. */
  readonly moves: readonly Move[];
  /** Copies too many, to be deleted once the others have all data. */
  readonly surplus: readonly { readonly partition: PartitionId; readonly member: string }[];
  /** Partitions that somebody had, and no member has any more. */
  readonly lost: readonly PartitionId[];
}

/**
 * Plans who holds each partition, and who leads it. Equal input gives an equal plan on every member; the order of members does not matter.
 *
 * In this order:
 * 1. copies of a partition are on different members, in as many zones as there can be;
 * 2. each member holds its fair share by weight, rounded down or up, and leads its fair share of partitions, rounded likewise;
 * 3. as few copies move as there can be, then as few leaders change.
 *
 * While members are down this holds as far as they allow: they keep what they have, up to their share.
 *
 * @example Usage
 * ```ts ignore
 * const before = plan({ members: [{ name: "a" }, { name: "b" }], partitions: 64, replicas: 1 });
 * const after = plan({
 *   members: [{ name: "a" }, { name: "b" }, { name: "c" }],
 *   partitions: 64,
 *   replicas: 1,
 *   today: before.replicas.map((replicas) => ({ replicas })),
 * });
 *
 * assertEquals(after.moves.length, 21); // a third of 64, all to c
 * ```
 *
 * @throws {RangeError} If a number is out of range.
 */
export function plan(input: PlanInput): Plan {
  const action = "plan partitions";
  const { partitions, replicas, minReplicas = 1, today = [] } = input;
  assertInteger(action, "partitions", partitions, MAX_PARTITIONS);
  assertInteger(action, "replicas", replicas, 7);
  assertInteger(action, "minReplicas", minReplicas, replicas);
  const sorted = sortHolders(action, input.members);
  // Those that may hold something come first.
  const members = [
    ...sorted.filter(({ weight }) => weight > 0),
    ...sorted.filter(({ weight }) => weight === 0),
  ];
  const numbers = new Map(members.map(({ name }, i) => [name, i]));
  const known = (names: readonly string[] = []) => names.flatMap((name) => numbers.get(name) ?? []);
  const now = Array.from({ length: partitions }, (_, partition) => {
    const { replicas = [], behind } = today[partition] ?? {};
    const synced = [...new Set(known(replicas))];
    return {
      synced,
      all: [...new Set([...synced, ...known(behind)])],
      asleep: synced.length > 0 && !synced.some((member) => members[member]!.live),
    };
  });

  const { holders, shares } = place(members, now, { replicas, minReplicas });
  const leaders = new LeaderNetwork(
    members.map(({ live }, i) => live ? shares[i] ?? 0 : 0),
    now.map(({ synced, asleep }, partition) => ({
      members: asleep ? [] : holders[partition]!.filter((member) => members[member]!.live),
      leader: synced[0] ?? -1,
      synced,
    })),
  ).choose();
  return describe({ members, today: now, holders, leaders }, today);
}
