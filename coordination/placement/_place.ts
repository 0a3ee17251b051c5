import { CopyNetwork } from "./_replica_network.ts";
import { groundOf } from "./_problem.ts";
import type { KnownHolder } from "./member.ts";

/** Who has a partition, by number. */
export interface Today {
  /** Who has a whole copy, the leader first. */
  readonly synced: readonly number[];
  /** They, and who is being given one. */
  readonly all: readonly number[];
  /** Nobody who has the data lives: it stays where it is until one of them is back, or none is a member any more. */
  readonly asleep: boolean;
}

/** Who is to have what. */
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
  members: readonly KnownHolder[],
  today: readonly Today[],
  { replicas, minReplicas }: Wanted,
): Placed {
  const able = members.filter(({ weight }) => weight > 0);
  if (able.length === 0) return { holders: today.map(({ all }) => all), shares: [] };
  const copies = Math.min(replicas, able.length);
  const isLive = (member: number) => members[member]?.live === true;
  const homes = today.map(({ synced, all, asleep }) => {
    let patience = asleep ? copies : copies - Math.min(minReplicas, copies);
    const stay = all.filter((member) => member < able.length && (isLive(member) || patience-- > 0));
    const leader = synced[0] ?? -1;
    return { all: stay, leader: leader < able.length && isLive(leader) ? leader : -1 };
  });
  const held = able.map(() => 0);
  for (const { all } of homes) for (const member of all) held[member]!++;
  const ground = groundOf(able, today.length, replicas, held);
  const network = new CopyNetwork(ground, homes);
  network.place();
  const holders = today.map(({ all, asleep }, partition) =>
    asleep ? [...all] : network.holders(partition)
  );
  const loads = members.map(() => 0);
  for (const chosen of holders) for (const member of chosen) loads[member]!++;
  for (const [partition, { all, asleep }] of today.entries()) {
    if (!asleep && holders[partition]!.length < copies) complete(holders[partition]!, all);
  }
  return { holders, shares: ground.shares };

  /**
   * Only while members are down can something be missing. Any other member will do then, be it one that drains: a copy too close to
   * another, or too many on a member, is better than none.
   */
  function complete(chosen: number[], all: readonly number[]): void {
    const load = (member: number) => {
      const near = chosen.filter((other) => ground.zones[other] === ground.zones[member]).length;
      return near * 1e9 + loads[member]! / able[member]!.weight;
    };
    const others = [...able.keys()].filter((member) => isLive(member) && !chosen.includes(member));
    while (chosen.length < copies && others.length > 0) {
      const best = others.reduce((a, b) => load(b) < load(a) ? b : a);
      others.splice(others.indexOf(best), 1);
      chosen.push(best);
      loads[best]!++;
    }
    const stay = all.filter((member) => !chosen.includes(member));
    chosen.push(
      ...[...stay.filter(isLive), ...stay.filter((member) => !isLive(member))]
        .slice(0, copies - chosen.length),
    );
  }
}
