/** How many replicas of a partition each zone holds: the most even split that its size allows. */
export interface ZoneSplit {
  /** Minimum per zone. */
  readonly min: readonly number[];
  /** Maximum per zone, at most one more. */
  readonly max: readonly number[];
  /** Replicas beyond the minimums, each in a different zone. */
  readonly spare: number;
}

/**
 * Spreads a partition's replicas over as many zones as possible. With L the highest level at which
 * Σ min(members, L) ≤ `replicaCount`, a zone holds min(members, L) or min(members, L + 1).
 *
 * @param members The size of each zone.
 * @param replicaCount At most the number of members.
 */
export function splitOverZones(members: readonly number[], replicaCount: number): ZoneSplit {
  const at = (level: number) => members.map((count) => Math.min(count, level));
  const sum = (counts: readonly number[]) => counts.reduce((total, count) => total + count, 0);
  let level = 0;
  while (level < replicaCount && sum(at(level + 1)) <= replicaCount) level++;
  const min = at(level);
  return { min, max: at(level + 1), spare: replicaCount - sum(min) };
}
