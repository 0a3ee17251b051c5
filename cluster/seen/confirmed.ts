/**
 * What a member can confirm now, for metrics and health. Without a majority its last view may be arbitrarily old.
 *
 * @module
 */
import { hasHandedOff, memberNamed } from "../core/state.ts";
import type { Engine } from "../engine.ts";
import type { Decider } from "../strategy.ts";
import type { ClusterView, Member } from "./view.ts";

/** The member's view. Without a majority only the member itself is live, and only its own leases count as leaderships. */
export function confirmedView({ seen: { view }, strategy, leaderships }: Engine): ClusterView {
  if (strategy.works) return view;
  const members = new Map<Member, Member>(
    view.members.map((one) => [one, { ...one, live: one.self }]),
  );
  return {
    version: view.version,
    members: [...members.values()],
    partitions: view.partitions.map(({ id, leader, replicas }) => ({
      id,
      leader: leader && leaderships.of(id) && members.get(leader),
      replicas: replicas.map((one) => members.get(one)!),
      adding: undefined,
    })),
  };
}

/** The controller, unless this member cannot reach it or nothing can be committed. */
export function confirmedController(engine: Engine | undefined): Decider | undefined {
  const strategy = engine?.strategy;
  return strategy?.works && !strategy.stalled ? strategy.decider : undefined;
}

/** Names of the members that are down or cannot be confirmed. A member that has finished its planned leave is not one. */
export function downMembers(engine: Engine): readonly string[] {
  const { state } = engine.seen;
  return confirmedView(engine).members
    .filter(({ name, live }) => !live && !hasHandedOff(state, memberNamed(state, name)!))
    .map(({ name }) => name);
}
