/**
 * Members that started together can crash together, as in a bad release. While they are on
 * probation, a rebalance therefore leaves each partition a replica on an established member.
 *
 * @module
 */
import type { Plan } from "../../placement/mod.ts";
import { type MemberId, nameOf, type State } from "../state.ts";
import { isEstablishedHost, replicationFactor } from "./planning.ts";

/** A replica that the plan has no place for. */
type Surplus = Plan["surplus"][number];

/**
 * The surplus replicas that stay for now: one for each partition that would otherwise have no
 * in-sync replica on an established member.
 *
 * @param full The members whose memory budget is full. They hold nothing.
 */
export function heldReplicas(
  state: State,
  surplus: readonly Surplus[],
  full: readonly MemberId[],
): readonly Surplus[] {
  const established = holdersOf(state);
  return [...Map.groupBy(surplus, ({ partition }) => partition)].flatMap(([partition, extra]) => {
    const surplusOn = (id: MemberId) => extra.find(({ member }) => member === nameOf(id));
    const holders = state.partitions[partition]!.inSync.map(({ member }) => member)
      .filter((id) => established.has(id));
    const holder = holders.find((id) => !full.includes(id));
    return holder !== undefined && holders.every(surplusOn) ? surplusOn(holder)! : [];
  });
}

/**
 * Whether a member has a partition's only established in-sync replica. A struggling new leader must not
 * demote it: writes wait until the controller has quarantined one of the two, or ended its session.
 */
export function hasLastEstablishedReplica(state: State, partition: number, id: MemberId): boolean {
  const established = holdersOf(state);
  return established.has(id) &&
    state.partitions[partition]!.inSync.every(({ member }) =>
      member === id || !established.has(member)
    );
}

/** The replicas that are held now, for operators. It needs no plan, as every other surplus is brief. */
export function heldReplicasOf(state: State): readonly { partition: number; member: string }[] {
  const [established, replicas] = [holdersOf(state), replicationFactor(state)];
  return state.partitions.flatMap(({ inSync }, partition) => {
    const holders = inSync.filter(({ member }) => established.has(member));
    const isHeld = inSync.length > replicas && holders.length === 1;
    return isHeld ? { partition, member: nameOf(holders[0]!.member) } : [];
  });
}

/** The members that can hold a replica back. With one replica, each move would double the data. */
function holdersOf(state: State): ReadonlySet<MemberId> {
  const applies = replicationFactor(state) > 1 && state.members.some((one) => one.onProbation);
  return new Set(applies ? state.members.filter(isEstablishedHost).map(({ id }) => id) : []);
}
