/** How many replicas of a partition each zone holds. */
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
  let level = 0;
  while (level < replicaCount && sum(at(level + 1)) <= replicaCount) level++;
  const min = at(level);
  return { min, max: at(level + 1), spare: replicaCount - sum(min) };
}

/** The most even split that gives each zone its total number of replicas. */
export function splitByTotals(
  totals: readonly number[],
  partitions: number,
  replicaCount: number,
): ZoneSplit {
  const min = totals.map((total) => Math.floor(total / partitions));
  const max = totals.map((total) => Math.ceil(total / partitions));
  return { min, max, spare: replicaCount - sum(min) };
}

function sum(counts: readonly number[]): number {
  return counts.reduce((total, count) => total + count, 0);
}
