// @ts-nocheck: test code
/** A test oracle for plans: a naive restatement of the definitions, with exhaustive search. */
import type { PlacementMember } from "./mod.ts";

interface Member {
  readonly zone: string;
  readonly weight: number;
}

const sum = (values: readonly number[]) => values.reduce((a, b) => a + b, 0);

/** Σ of λ × weight between limits is the total: λ by halving. */
function waterFill(
  total: number,
  parts: readonly { weight: number; min: number; max: number }[],
): number[] {
  const at = (level: number) =>
    parts.map(({ weight, min, max }) => Math.min(Math.max(level * weight, min), max));
  let [low, high] = [0, 1e9];
  for (let i = 0; i < 100; i++) {
    const middle = (low + high) / 2;
    if (sum(at(middle)) < total) low = middle;
    else high = middle;
  }
  return at(high);
}

export interface Limits {
  readonly replicaCount: number;
  /** Fair share of each member. */
  readonly shares: readonly number[];
  /** Whether these members are a valid replica set. */
  spreads(chosen: readonly number[]): boolean;
}

/** Member and zone capacities: the most even zone split, then fair shares. */
export function limits(
  members: readonly PlacementMember[],
  partitions: number,
  replicas: number,
): Limits {
  const all: Member[] = members.map(({ name, zone, weight = 1 }) => ({
    zone: zone === undefined ? `only ${name}` : `zone ${zone}`,
    weight,
  }));
  const able = all.filter(({ weight }) => weight > 0);
  const replicaCount = Math.min(replicas, able.length);
  const zones = [...new Set(able.map(({ zone }) => zone))];
  const zoneMembers = (zone: string) => able.filter((member) => member.zone === zone);
  const split = (level: number) => zones.map((zone) => Math.min(zoneMembers(zone).length, level));
  let level = 0;
  while (level < replicaCount && sum(split(level + 1)) <= replicaCount) level++;
  const [min, max] = [split(level), split(level + 1)];
  const zoneShares = waterFill(
    partitions * replicaCount,
    zones.map((zone, i) => ({
      weight: sum(zoneMembers(zone).map(({ weight }) => weight)),
      min: partitions * min[i]!,
      max: partitions * max[i]!,
    })),
  );
  const shares = new Map<Member, number>();
  for (const [i, zone] of zones.entries()) {
    const parts = zoneMembers(zone).map(({ weight }) => ({ weight, min: 0, max: partitions }));
    for (const [j, share] of waterFill(zoneShares[i]!, parts).entries()) {
      shares.set(zoneMembers(zone)[j]!, share);
    }
  }
  return {
    replicaCount,
    shares: all.map((member) => shares.get(member) ?? 0),
    spreads(chosen) {
      return zones.every((zone, i) => {
        const there = chosen.filter((member) => all[member]!.zone === zone).length;
        return there >= min[i]! && there <= max[i]!;
      });
    },
  };
}

/** Whether a count is a share, rounded down or up. */
export function isFair(count: number, share: number): boolean {
  return count >= Math.floor(share + 1e-6) && count <= Math.ceil(share - 1e-6);
}

/** All combinations of `count` members. */
export function choices(members: number, count: number, from = 0): number[][] {
  if (count === 0) return [[]];
  const all: number[][] = [];
  for (let first = from; first < members; first++) {
    for (const rest of choices(members, count - 1, first + 1)) all.push([first, ...rest]);
  }
  return all;
}

/**
 * The lowest cost of giving each item one of its options with fair loads, or `undefined` if that is
 * impossible.
 *
 * @param options For each item: the members that it loads, and the cost.
 */
export function cheapest(
  options: readonly (readonly { readonly loads: readonly number[]; readonly cost: number }[])[],
  shares: readonly number[],
): number | undefined {
  const max = shares.map((share) => Math.ceil(share - 1e-6));
  // What is left to give away and the loads so far decide all that follows.
  let states = new Map<string, { loads: number[]; cost: number }>([
    ["", { loads: shares.map(() => 0), cost: 0 }],
  ]);
  for (const choices of options) {
    const next: typeof states = new Map();
    for (const state of states.values()) {
      for (const choice of choices) {
        const loads = [...state.loads];
        for (const member of choice.loads) loads[member]!++;
        if (loads.some((load, member) => load > max[member]!)) continue;
        const cost = state.cost + choice.cost;
        const key = loads.join();
        if ((next.get(key)?.cost ?? Infinity) > cost) next.set(key, { loads, cost });
      }
    }
    states = next;
  }
  const prices = [...states.values()]
    .filter(({ loads }) => loads.every((load, member) => isFair(load, shares[member]!)))
    .map(({ cost }) => cost);
  return prices.length === 0 ? undefined : Math.min(...prices);
}
