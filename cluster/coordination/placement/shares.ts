/**
 * Divides the replicas among zones, and then among the members of each.
 *
 * @module
 */
import { splitByTotals, splitOverZones, type ZoneSplit } from "./_zones.ts";
import { fairShares } from "./fair_shares.ts";
import type { ResolvedMember } from "./member.ts";

/** The number of replicas that each member gets under several rules. A share can be fractional. */
export interface Shares {
  /** The index of each member's zone. */
  readonly zones: readonly number[];
  /** The replicas of one partition in each zone, for the planned shares. */
  readonly split: ZoneSplit;
  /** With each partition in as many zones as possible. */
  readonly spread: readonly number[];
  /** With each partition in at least two zones. */
  readonly relaxed: readonly number[];
  /** With zones ignored. */
  readonly even: readonly number[];
  /** As `spread`, except that `maxReplicas` lowers a zone's share, at most to `relaxed`. */
  readonly planned: readonly number[];
}

/** Whether a share is larger than another by more than a rounding error. */
export function exceeds(share: number, other: number): boolean {
  return share > other + 1e-6;
}

/**
 * Computes the members' shares.
 *
 * @param members Those with a weight.
 * @param held Each member's current replica count. A member that is down gets no more.
 */
export function sharesOf(
  members: readonly ResolvedMember[],
  partitions: number,
  replicas: number,
  held: readonly number[],
): Shares {
  const replicaCount = Math.min(replicas, members.length);
  const total = partitions * replicaCount;
  const inZone = [...Map.groupBy(members.keys(), (i) => members[i]!.zone ?? i).values()];
  const zones = members.map(() => 0);
  for (const [zone, group] of inZone.entries()) for (const member of group) zones[member] = zone;
  const widest = splitOverZones(inZone.map(({ length }) => length), replicaCount);
  const parties = members.map(({ weight }) => ({ weight, min: 0, max: partitions }));

  const byZone = (valueOf: (member: number) => number) =>
    inZone.map((group) => group.reduce((sum, member) => sum + valueOf(member), 0));
  const byMember = (totals: readonly number[]) => {
    const shares = members.map(() => 0);
    for (const [zone, group] of inZone.entries()) {
      const parts = fairShares(totals[zone]!, group.map((member) => parties[member]!));
      for (const [i, member] of group.entries()) shares[member] = parts[i]!;
    }
    return shares;
  };

  // This stays set in later rounds, so that a limited member's outage does not change the split.
  let isLimited = false;
  for (;;) {
    const capacity = byZone((i) => parties[i]!.max);
    const spread = fairShares(
      total,
      byZone((i) => members[i]!.weight).map((weight, zone) => ({
        weight,
        min: partitions * widest.min[zone]!,
        max: Math.min(partitions * widest.max[zone]!, capacity[zone]!),
      })),
    );
    const room = spread.map((share, zone) =>
      Math.max(share, Math.min(capacity[zone]!, partitions * (replicaCount - 1)))
    );
    const even = fairShares(total, parties);
    const divide = (min: (zone: number) => number, max: readonly number[]) =>
      fairShares(
        total,
        byZone((i) => even[i]!).map((weight, zone) => ({
          weight,
          min: min(zone),
          max: max[zone]!,
        })),
      );
    const relaxed = divide(() => 0, room);
    const limits = byZone((i) => Math.min(members[i]!.maxReplicas ?? Infinity, parties[i]!.max))
      .map((limit, zone) => Math.min(Math.max(limit, relaxed[zone]!), room[zone]!));
    isLimited ||= spread.some((share, zone) => exceeds(share, limits[zone]!));
    const totals = isLimited
      ? divide((zone) => Math.min(spread[zone]!, limits[zone]!), limits)
      : spread;
    const planned = byMember(totals);

    // The others absorb what a down member lacks, which may put another down member below its share.
    const short = [...members.keys()].filter((i) =>
      !members[i]!.live && held[i]! < Math.floor(planned[i]!)
    );
    for (const member of short) parties[member]!.max = held[member]!;
    if (short.length > 0) continue;
    const split = isLimited ? splitByTotals(totals, partitions, replicaCount) : widest;
    return { zones, split, spread: byMember(spread), relaxed: byMember(relaxed), even, planned };
  }
}
