/**
 * Gives each item to one of its candidates so that loads, divided by weights, are as even as they can be: each item in turn goes to the
 * least loaded member that it can reach, if need be by passing on others given before (Harvey et al., "Semi-matchings", 2003).
 *
 * @param items The candidates of each item.
 * @param loads What each member has already, and keeps; grows by what it is given.
 * @returns The member of each item; -1 if it has no candidate.
 */
export function shareEvenly(
  items: readonly (readonly number[])[],
  loads: number[],
  weights: readonly number[],
): number[] {
  const owner = items.map(() => -1);
  const given: Set<number>[] = loads.map(() => new Set());
  const next = (member: number) => (loads[member]! + 1) / weights[member]!;
  const lowest = (members: Iterable<number>) => {
    let best = -1;
    for (const member of members) if (best < 0 || next(member) < next(best)) best = member;
    return best;
  };
  for (const [item, candidates] of items.entries()) {
    if (candidates.length === 0) continue;
    let best = lowest(candidates);
    const via = new Map<number, number>(candidates.map((member) => [member, item]));
    if (next(best) > next(lowest(loads.keys()))) {
      // Breadth-first search: the map grows during iteration.
      for (const member of via.keys()) {
        for (const passed of given[member]!) {
          for (const other of items[passed]!) if (!via.has(other)) via.set(other, passed);
        }
      }
      best = lowest(via.keys());
    }
    loads[best]!++;
    for (let member = best; member >= 0;) {
      const taken = via.get(member)!;
      const before = owner[taken]!;
      if (before >= 0) given[before]!.delete(taken);
      given[member]!.add(taken);
      owner[taken] = member;
      member = before;
    }
  }
  return owner;
}
