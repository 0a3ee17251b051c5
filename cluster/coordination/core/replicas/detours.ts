import type { Move, PartitionId, Plan } from "../../placement/mod.ts";
import { isLinkBroken, memberNamed, memberOf, type MemberRecord, type State } from "../state.ts";

/**
 * Adapts a plan to broken links, of which the planner knows nothing. It drops transfers that cannot
 * succeed. If those were the only way off a quarantined leader, the data moves to a third member first.
 *
 * @param eligible The members that can be assigned replicas.
 */
export function withDetours(state: State, plan: Plan, eligible: readonly MemberRecord[]): Plan {
  if (!state.members.some(({ quarantine }) => quarantine?.cause === "link")) return plan;
  const leaderOf = (partition: number) => {
    const { leader, hasData } = state.partitions[partition]!;
    return leader && hasData && memberOf(state, leader.member);
  };
  const isPossible = ({ partition, to }: Move) =>
    !isLinkBroken(leaderOf(partition), memberNamed(state, to));
  const repairs = plan.repairs.filter(isPossible);
  state.partitions.forEach(({ inSync, lagging }, partition) => {
    const leader = leaderOf(partition);
    if (leader?.quarantine === undefined) return;
    const reachable = eligible.filter((member) => !isLinkBroken(leader, member));
    if (
      reachable.length === 0 ||
      eligible.some(({ id }) => inSync.some(({ member }) => member === id)) ||
      reachable.some(({ name }) => plan.replicas[partition]!.includes(name))
    ) return;
    if (reachable.some(({ id }) => lagging.some(({ member }) => member === id))) return;
    repairs.push({
      partition: partition as PartitionId,
      from: leader.name,
      to: reachable[partition % reachable.length]!.name,
      sources: [leader.name],
    });
  });
  return {
    ...plan,
    repairs,
    moves: plan.moves.filter(isPossible),
    // The plan has no place for a detour's replica, which must stay until it has taken over.
    surplus: plan.surplus.filter(({ partition }) => leaderOf(partition)?.quarantine === undefined),
  };
}
