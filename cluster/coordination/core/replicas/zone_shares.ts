/**
 * Finds the members that hold more replicas because their zone is small.
 *
 * @module
 */
import { sortMembers } from "../../placement/member.ts";
import { exceeds, sharesOf } from "../../placement/shares.ts";
import { nameOf, type State } from "../state.ts";
import { plannedMembers, replicationFactor } from "./planning.ts";

/** A member of a small zone, and its shares of the replicas. `Shares` defines them. */
export interface BurdenedMember {
  readonly name: string;
  /** Empty if it has none. */
  readonly zone: string;
  readonly weight: number;
  readonly spread: number;
  readonly relaxed: number;
  readonly planned: number;
}

const known = /* @__PURE__ */ new WeakMap<State, readonly BurdenedMember[]>();

/** The members to which the spread over zones gives more replicas than their weight does. */
export function burdenedMembers(state: State): readonly BurdenedMember[] {
  if (!known.has(state)) known.set(state, hasZones(state) ? findBurdened(state) : []);
  return known.get(state)!;
}

/** Whether any member has a zone. */
export function hasZones({ members }: State): boolean {
  return members.some(({ zone }) => zone !== undefined);
}

/** The zones that a limit keeps below their share. */
export function limitedZones(state: State): readonly string[] {
  return [...new Set(limitedMembers(state).map(({ zone }) => zone))];
}

/** Whether a member holds more replicas than the limit of its zone allows. */
export function exceedsZoneLimit(state: State): boolean {
  return limitedMembers(state).some(({ name, planned }) =>
    replicaCountOf(state, name) > Math.ceil(planned)
  );
}

/** The number of in-sync and lagging replicas on a member. */
export function replicaCountOf({ partitions }: State, name: string): number {
  const isOwn = ({ member }: { readonly member: string }) => nameOf(member) === name;
  return partitions.filter(({ inSync, lagging }) => inSync.some(isOwn) || lagging.some(isOwn))
    .length;
}

function limitedMembers(state: State): readonly BurdenedMember[] {
  if (!state.zoneLimits?.length) return [];
  return burdenedMembers(state).filter(({ spread, planned }) => exceeds(spread, planned));
}

function findBurdened(state: State): readonly BurdenedMember[] {
  const members = sortMembers("plan partitions", plannedMembers(state))
    .filter(({ weight }) => weight > 0);
  const { spread, relaxed, even, planned } = sharesOf(
    members,
    state.partitions.length,
    replicationFactor(state),
    members.map(({ name, live }) => live ? 0 : replicaCountOf(state, name)),
  );
  return members.flatMap(({ name, zone = "", weight }, i) =>
    exceeds(spread[i]!, even[i]!)
      ? { name, zone, weight, spread: spread[i]!, relaxed: relaxed[i]!, planned: planned[i]! }
      : []
  );
}
