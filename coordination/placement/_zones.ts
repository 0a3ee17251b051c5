/** How many copies of each partition a zone holds: the most even split that its members allow. */
export interface ZoneSplit {
  /** Copies of every partition, by zone. */
  readonly least: readonly number[];
  /** One more in some, if `spare` says so. */
  readonly most: readonly number[];
  /** Copies of each partition beyond `least`, each in another zone. */
  readonly spare: number;
}

/**
 * Splits the copies of a partition over zones: with L the highest level at which Σ min(members, L) is no more than `copies`, a zone holds
 * min(members, L) or min(members, L + 1) of them. So they are in as many zones as there can be.
 *
 * @param members How many each zone has.
 * @param copies At most as many as there are members.
 */
export function splitOverZones(members: readonly number[], copies: number): ZoneSplit {
  const at = (level: number) => members.map((count) => Math.min(count, level));
  const sum = (counts: readonly number[]) => counts.reduce((total, count) => total + count, 0);
  let level = 0;
  while (level < copies && sum(at(level + 1)) <= copies) level++;
  const least = at(level);
  return { least, most: at(level + 1), spare: copies - sum(least) };
}
