import { memberOf, type PartitionRecord } from "../../coordination/core/state.ts";
import { awaitOtherReplicas } from "../../store/server/leaving.ts";
import type { MemberRuntime } from "../member_runtime.ts";
import { stayingMembers } from "./successors.ts";
import { canCommit, leaveCommand } from "./votes.ts";

/** Polls while a condition holds, until the deadline of the shutdown. */
export type Wait = (condition: () => boolean) => Promise<void>;

/**
 * Hands off leaderships, the vote unless it is kept, and the replicas that would be lost.
 *
 * @param awaitsSuccessor Whether to go on waiting although no member can take them now.
 */
export async function handOffPartitions(
  runtime: MemberRuntime,
  permanent: boolean,
  wait: Wait,
  awaitsSuccessor: () => boolean,
): Promise<void> {
  const { strategy, persistence, options: { provide } } = runtime;
  const { member } = strategy;
  const staying = () => stayingMembers(runtime);
  const { durable, disk } = persistence.profile;
  const holds = ({ inSync, loading }: PartitionRecord) =>
    !loading && inSync.some((one) => one.member === member);
  const wouldBeLost = (partition: PartitionRecord) =>
    ((partition.storeGeneration !== undefined && !disk) || (provide !== undefined && !durable)) &&
    partition.inSync.length === 1 && holds(partition);
  // The planner moves a last replica only for a member that leaves permanently.
  let movesReplicas = permanent || runtime.state.partitions.some(wouldBeLost);
  let isAnnounced = false;
  const announce = () =>
    runtime.propose(leaveCommand(runtime, { permanent, movesReplicas })).then(
      () => isAnnounced = true,
      () => {},
    );
  const isNeeded = () => {
    const targets = new Set(staying().flatMap(({ id, weight }) => weight > 0 ? id : []));
    const own = runtime.state.partitions.filter(holds);
    const left = ({ inSync }: PartitionRecord) =>
      inSync.filter((one) => targets.has(one.member)).length;
    // When many members stop at once, the rest need enough replicas to keep accepting writes.
    const short = own.filter((one) => {
      const { minInSync = 1 } = one;
      return minInSync > 1 && minInSync <= targets.size && left(one) < minInSync;
    });
    if (!movesReplicas && short.some((one) => left(one) === 0)) {
      movesReplicas = true;
      void announce();
    }
    if (movesReplicas) return targets.size > 0 && own.length > 0;
    return short.length > 0 || own.some((one) => one.leader?.member === member && left(one) > 0);
  };
  const canHandOff = () => canCommit(strategy) && staying().length > 0;
  const expectsSuccessor = () => movesReplicas && strategy.member === member && awaitsSuccessor();
  if (runtime.state.members.length === 1) {
    await wait(() => runtime.state.members.length === 1 && expectsSuccessor());
    if (runtime.state.members.length === 1) return;
  }
  if (movesReplicas) {
    await awaitOtherReplicas(
      runtime,
      runtime.options,
      (holds) => wait(() => canHandOff() && holds()),
    );
  }
  let wasController = false;
  void announce();
  await wait(() => {
    wasController ||= strategy.controller?.self === true;
    const isPending = () => !isAnnounced || isNeeded() || strategy.votes?.awaitsHandoff === true;
    return (canHandOff() && isPending()) || expectsSuccessor();
  });
  if (wasController && strategy.hasVote && canHandOff()) {
    // Only a commit shows that the next controller is ready to end this member's session.
    isAnnounced = false;
    void announce();
    await wait(() => canHandOff() && !isAnnounced);
  }
  const remaining = staying().filter(({ weight }) => weight > 0).length;
  const blocks = (one: PartitionRecord) => holds(one) && (one.minInSync ?? 1) > remaining;
  if (
    staying().length > 0 && strategy.votes?.isNeeded && memberOf(runtime.state, member)?.keepsVote
  ) {
    runtime.logger.warn(
      "no majority of the voters remains, so the other members serve nothing until a closed one returns: to shrink a cluster, use leave(), or drain() before close()",
    );
  } else if (!movesReplicas && remaining > 0 && runtime.state.partitions.some(blocks)) {
    runtime.logger.warn(
      "fewer than minReplicas members remain, so writes wait until this member returns or is evicted: use leave() if it will not return, add a member, or set minReplicas: 1",
    );
  }
}
