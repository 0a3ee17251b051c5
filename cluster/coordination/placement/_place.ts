import { ReplicaNetwork } from "./_replica_network.ts";
import { constraintsOf } from "./_problem.ts";
import type { ResolvedMember } from "./member.ts";

/** A partition's current replicas, as member indexes. */
export interface CurrentReplicas {
  /** In-sync replicas, leader first. */
  readonly inSync: readonly number[];
  /** In-sync and lagging replicas. */
  readonly all: readonly number[];
  /** All in-sync replicas are down. The assignment stays until one returns or all are evicted. */
  readonly offline: boolean;
}

/** The target assignment. */
export interface Placed {
  readonly holders: readonly (readonly number[])[];
  /** Fair share of each member that may hold something. */
  readonly shares: readonly number[];
}

/** Settings of a plan. */
export interface Wanted {
  readonly replicas: number;
  readonly minReplicas: number;
}

/**
 * Chooses the members of each partition.
 *
 * @param members Those with a weight first.
 */
export function place(
  members: readonly ResolvedMember[],
  current: readonly CurrentReplicas[],
  { replicas, minReplicas }: Wanted,
): Placed {
  const able = members.filter(({ weight }) => weight > 0);
  if (able.length === 0) return { holders: current.map(({ all }) => all), shares: [] };
  const replicaCount = Math.min(replicas, able.length);
  const isLive = (member: number) => members[member]?.live === true;
  const existing = current.map(({ inSync, all, offline }) => {
    let downAllowed = offline ? replicaCount : replicaCount - Math.min(minReplicas, replicaCount);
    const stay = all.filter((member) =>
      member < able.length && (isLive(member) || downAllowed-- > 0)
    );
    const leader = inSync[0] ?? -1;
    return { all: stay, leader: leader < able.length && isLive(leader) ? leader : -1 };
  });
  const held = able.map(() => 0);
  for (const { all } of existing) for (const member of all) held[member]!++;
  const constraints = constraintsOf(able, current.length, replicas, held);
  const network = new ReplicaNetwork(constraints, existing);
  network.place();
  const holders = current.map(({ all, offline }, partition) =>
    offline ? [...all] : network.holders(partition)
  );
  const loads = members.map(() => 0);
  for (const chosen of holders) for (const member of chosen) loads[member]!++;
  for (const [partition, { all, offline }] of current.entries()) {
    if (!offline && holders[partition]!.length < replicaCount) complete(holders[partition]!, all);
  }
  return { holders, shares: constraints.shares };

  /**
   * Replicas are missing only while members are down. Any member will do then, even a draining one:
   * a badly placed replica is better than none.
   */
  function complete(chosen: number[], all: readonly number[]): void {
    const load = (member: number) => {
      const near =
        chosen.filter((other) => constraints.zones[other] === constraints.zones[member]).length;
      return near * 1e9 + loads[member]! / able[member]!.weight;
    };
    const others = [...able.keys()].filter((member) => isLive(member) && !chosen.includes(member));
    while (chosen.length < replicaCount && others.length > 0) {
      const best = others.reduce((a, b) => load(b) < load(a) ? b : a);
      others.splice(others.indexOf(best), 1);
      chosen.push(best);
      loads[best]!++;
    }
    const stay = all.filter((member) => !chosen.includes(member));
    chosen.push(
      ...[...stay.filter(isLive), ...stay.filter((member) => !isLive(member))]
        .slice(0, replicaCount - chosen.length),
    );
  }
}
