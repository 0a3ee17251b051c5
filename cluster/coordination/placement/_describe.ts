import type { ReplicaSet, ResolvedMember } from "./member.ts";
import type { Move } from "./moves.ts";
import type { PartitionId } from "./partition_id.ts";
import type { CurrentReplicas } from "./_place.ts";
import type { Plan } from "./plan.ts";

/** The solver's result, with members as indexes. */
export interface Solution {
  readonly members: readonly ResolvedMember[];
  readonly current: readonly CurrentReplicas[];
  readonly holders: readonly (readonly number[])[];
  readonly leaders: readonly number[];
}

/** Converts the result into a plan with member names and moves. */
export function describe(
  { members, current, holders, leaders }: Solution,
  given: readonly ReplicaSet[],
): Plan {
  const name = (member: number) => members[member]!.name;
  const replicas: (readonly string[])[] = [];
  const repairs: Move[] = [];
  const moves: Move[] = [];
  const surplus: Plan["surplus"][number][] = [];
  const lost: PartitionId[] = [];
  const urgency = new Map<Move, number>();

  for (const [id, { inSync, all }] of current.entries()) {
    const partition = id as PartitionId;
    const target = holders[id]!;
    const stay = all.filter((member) => target.includes(member));
    const added = target.filter((member) => !all.includes(member)).sort((a, b) => a - b);
    const leader = leaders[id]!;
    const rest = [...stay, ...added].filter((member) => member !== leader);
    replicas.push(Object.freeze((leader < 0 ? rest : [leader, ...rest]).map(name)));

    const sources = Object.freeze(inSync.filter((member) => members[member]!.live).map(name));
    const gone = all.filter((member) => !target.includes(member))
      .sort((a, b) => rank(members[a]!) - rank(members[b]!));
    const missing = Math.max(0, added.length - gone.length);
    for (const [i, to] of added.entries()) {
      const from = gone[i - missing];
      const move = Object.freeze({
        partition,
        from: from === undefined ? undefined : name(from),
        to: name(to),
        sources,
      });
      const isRepair = from === undefined || !members[from]!.live;
      (isRepair ? repairs : moves).push(move);
      urgency.set(move, isRepair ? sources.length : rank(members[from]!));
    }
    for (const member of gone.slice(added.length)) {
      surplus.push(Object.freeze({ partition, member: name(member) }));
    }
    if (inSync.length === 0 && (given[id]?.replicas.length ?? 0) > 0) lost.push(partition);
  }
  const byUrgency = (a: Move, b: Move) => urgency.get(a)! - urgency.get(b)!;
  return Object.freeze({
    replicas: Object.freeze(replicas),
    repairs: Object.freeze(repairs.sort(byUrgency)),
    moves: Object.freeze(moves.sort(byUrgency)),
    surplus: Object.freeze(surplus),
    lost: Object.freeze(lost),
  });
}

/** Replacement order: members that are down first, then draining ones. */
function rank({ live, weight }: ResolvedMember): number {
  return live ? weight === 0 ? 1 : 2 : 0;
}
