/**
 * What a member can confirm now, for metrics and health. Without a majority its last view may be arbitrarily old.
 *
 * @module
 */
import { hasHandedOff, memberNamed } from "../../coordination/core/state.ts";
import type { RuntimeContext } from "../runtime_context.ts";
import type { ControllerInfo } from "../../coordination/strategy.ts";
import type { ClusterView, Member } from "../../coordination/view.ts";

/** The member's view. Without a majority only the member itself is live, and only its own leases count as leaderships. */
export function confirmedView(
  { view, strategy, leaderships }: RuntimeContext,
): ClusterView {
  if (strategy.hasQuorum) return view;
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
export function confirmedController(
  runtime: RuntimeContext | undefined,
): ControllerInfo | undefined {
  const strategy = runtime?.strategy;
  return strategy?.hasQuorum && !strategy.stalled ? strategy.controller : undefined;
}

/** Names of the members that are down or cannot be confirmed. A member that has finished its planned leave is not one. */
export function downMembers(runtime: RuntimeContext): readonly string[] {
  const { state } = runtime;
  return confirmedView(runtime).members
    .filter(({ name, live }) => !live && !hasHandedOff(state, memberNamed(state, name)!))
    .map(({ name }) => name);
}
