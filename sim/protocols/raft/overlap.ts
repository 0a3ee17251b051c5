import { membersOf } from "../../../raft/core/group/config.ts";
import type { ClusterConfig, NodeId } from "../../../raft/core/entry.ts";

/** Whether the given nodes are a majority, of both voter sets in a joint configuration. */
export function isQuorum(config: ClusterConfig, has: (id: NodeId) => boolean): boolean {
  const majority = (ids: readonly NodeId[]): boolean =>
    ids.length === 0 || ids.filter(has).length * 2 > ids.length;
  return majority(config.voters) && majority(config.votersOutgoing);
}

/**
 * Describes why a configuration change is unsafe, if it is: the old and new quorums can be
 * disjoint, no voter remains, or a node is both voter and learner.
 */
export function overlapFault(before: ClusterConfig, after: ClusterConfig): string | undefined {
  const twice = after.learners.find((id) =>
    after.voters.includes(id) || after.votersOutgoing.includes(id)
  );
  if (twice !== undefined) return `${twice} is voter and learner`;
  if (after.voters.length === 0) return "no voter remains";
  const all = [...new Set([...membersOf(before), ...membersOf(after)])];
  for (let some = 0; some < 1 << all.length; some++) {
    const within = (id: NodeId): boolean => (some >> all.indexOf(id) & 1) === 1;
    if (isQuorum(before, within) && isQuorum(after, (id) => !within(id))) {
      return `quorums can be disjoint when ${
        JSON.stringify([before.voters, before.votersOutgoing])
      } ` +
        `becomes ${JSON.stringify([after.voters, after.votersOutgoing])}`;
    }
  }
  return undefined;
}
