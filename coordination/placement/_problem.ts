import { stringKey } from "../../shard/key.ts";
import type { Ground } from "./_replica_network.ts";
import { fairShares } from "./fair_shares.ts";
import type { KnownHolder } from "./member.ts";
import { splitOverZones } from "./_zones.ts";

/**
 * Computes the capacity of each member and zone.
 *
 * @param members Those with a weight.
 * @param held Each member's current replica count. A member that is down gets no more.
 */
export function groundOf(
  members: readonly KnownHolder[],
  partitions: number,
  replicas: number,
  held: readonly number[],
): Ground {
  const copies = Math.min(replicas, members.length);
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
  const split = splitOverZones(inZone.map(({ length }) => length), copies);

  const most = members.map(() => partitions);
  const share = (): number[] => {
    const shares = members.map(() => 0);
    const byZone = fairShares(
      partitions * copies,
      inZone.map((inside, zone) => ({
        weight: inside.reduce((sum, member) => sum + members[member]!.weight, 0),
        least: partitions * split.least[zone]!,
        most: Math.min(
          partitions * split.most[zone]!,
          inside.reduce((sum, member) => sum + most[member]!, 0),
        ),
      })),
    );
    for (const [zone, inside] of inZone.entries()) {
      const parts = fairShares(
        byZone[zone]!,
        inside.map((member) => ({
          weight: members[member]!.weight,
          least: 0,
          most: most[member]!,
        })),
      );
      for (const [i, member] of inside.entries()) shares[member] = parts[i]!;
    }
    return shares;
  };
  // The others absorb what a down member lacks, which may put another down member below its share.
  let shares = share();
  for (;;) {
    const short = [...members.keys()].filter((member) =>
      !members[member]!.live && held[member]! < most[member]! &&
      held[member]! < Math.floor(shares[member]!)
    );
    if (short.length === 0) break;
    for (const member of short) most[member] = held[member]!;
    shares = share();
  }
  return {
    zones,
    split,
    shares,
    copies,
    open: members.map(({ live }) => live),
    marks: members.map(({ name }) => Number(BigInt.asIntN(32, stringKey(name)))),
  };
}
