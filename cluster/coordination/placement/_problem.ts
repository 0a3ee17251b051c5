import { stringKey } from "../../../shard/key.ts";
import type { Constraints } from "./_replica_network.ts";
import type { ResolvedMember } from "./member.ts";
import { sharesOf } from "./shares.ts";

/**
 * Computes the capacity of each member and zone.
 *
 * @param members Those with a weight.
 * @param held Each member's current replica count. A member that is down gets no more.
 */
export function constraintsOf(
  members: readonly ResolvedMember[],
  partitions: number,
  replicas: number,
  held: readonly number[],
): Constraints {
  const { zones, split, planned } = sharesOf(members, partitions, replicas, held);
  return {
    zones,
    split,
    shares: planned,
    replicaCount: Math.min(replicas, members.length),
    open: members.map(({ live }) => live),
    nameHashes: members.map(({ name }) => Number(BigInt.asIntN(32, stringKey(name)))),
  };
}
