import { stringKey } from "../../shard/key.ts";
import type { Constraints } from "./_replica_network.ts";
import { fairShares } from "./fair_shares.ts";
import type { ResolvedMember } from "./member.ts";
import { splitOverZones } from "./_zones.ts";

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
  const replicaCount = Math.min(replicas, members.length);
  const named = new Map<string, number>();
  let count = 0;
  const zones = members.map(({ zone }) => {
    if (zone === undefined) return count++;
    const known = named.get(zone) ?? count++;
    named.set(zone, known);
    return known;
  });
  const inZone: number[][] = Array.from({ length: count }, () => []);
  for (const [member, zone] of zones.entries()) inZone[zone]!.push(member);
  const split = splitOverZones(inZone.map(({ length }) => length), replicaCount);

  const max = members.map(() => partitions);
  const share = (): number[] => {
    const shares = members.map(() => 0);
    const byZone = fairShares(
      partitions * replicaCount,
      inZone.map((zoneMembers, zone) => ({
        weight: zoneMembers.reduce((sum, member) => sum + members[member]!.weight, 0),
        min: partitions * split.min[zone]!,
        max: Math.min(
          partitions * split.max[zone]!,
          zoneMembers.reduce((sum, member) => sum + max[member]!, 0),
        ),
      })),
    );
    for (const [zone, zoneMembers] of inZone.entries()) {
      const parts = fairShares(
        byZone[zone]!,
        zoneMembers.map((member) => ({
          weight: members[member]!.weight,
          min: 0,
          max: max[member]!,
        })),
      );
      for (const [i, member] of zoneMembers.entries()) shares[member] = parts[i]!;
    }
    return shares;
  };
  // The others absorb what a down member lacks, which may put another down member below its share.
  let shares = share();
  for (;;) {
    const short = [...members.keys()].filter((member) =>
      !members[member]!.live && held[member]! < max[member]! &&
      held[member]! < Math.floor(shares[member]!)
    );
    if (short.length === 0) break;
    for (const member of short) max[member] = held[member]!;
    shares = share();
  }
  return {
    zones,
    split,
    shares,
    replicaCount,
    open: members.map(({ live }) => live),
    nameHashes: members.map(({ name }) => Number(BigInt.asIntN(32, stringKey(name)))),
  };
}
