import type { State } from "../../coordination/core/state.ts";

/** The partitions that one member leads. */
export interface LeaderGroup {
  readonly partitions: readonly number[];
  /** False for the partitions without a leader. */
  readonly canSurvey: boolean;
}

const groupsByState = /* @__PURE__ */ new WeakMap<State, readonly LeaderGroup[]>();

/** Groups all partitions by their leaders. */
export function leaderGroupsOf(state: State): readonly LeaderGroup[] {
  const known = groupsByState.get(state);
  if (known !== undefined) return known;
  const byLeader = Map.groupBy(
    state.partitions.keys(),
    (partition) => state.partitions[partition]!.leader?.member,
  );
  const groups = [...byLeader].map(([leader, partitions]) => ({
    partitions,
    canSurvey: leader !== undefined,
  }));
  groupsByState.set(state, groups);
  return groups;
}
