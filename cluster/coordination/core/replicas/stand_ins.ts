/**
 * A stand-in is a member that runs while its former directory is awaited. The return of that
 * directory displaces whatever the stand-in has received, so it must receive nothing.
 *
 * @module
 */
import { listed } from "../../../../kit/pure/words.ts";
import type { Move, Plan } from "../../placement/mod.ts";
import {
  hasOnlyDurableReplica,
  memberOf,
  type MemberRecord,
  nameOf,
  type PartitionRecord,
  type State,
} from "../state.ts";
import { replacedDirectories } from "./recovery.ts";

/** The names of the stand-ins. */
export function standInsOf(state: State): ReadonlySet<string> {
  const names = new Set<string>();
  for (const { displaced } of state.partitions) {
    if (displaced !== undefined) { for (const { member } of displaced) names.add(nameOf(member)); }
  }
  // A member without a name has taken a new one, so only its address shows whom it replaces.
  for (const { id: former, addr } of replacedDirectories(state)) {
    if (!hasOnlyDurableReplica(state, former)) continue;
    for (const one of state.members) {
      if (one.id !== former && one.addr === addr) names.add(one.name);
    }
  }
  return names;
}

/** Whether a partition takes no first write, as it has a replica on a stand-in, or needs one for `minReplicas`. */
export function refusesFirstWrite(state: State, partition: number): boolean {
  const standIns = standInsOf(state);
  if (standIns.size === 0) return false;
  const { inSync } = state.partitions[partition]!;
  const minReplicas = Math.max(...state.members.map(({ minReplicas }) => minReplicas));
  return inSync.length < Math.min(minReplicas, neededReplicas(state)) ||
    inSync.some(({ member }) => standIns.has(nameOf(member)));
}

/**
 * Drops the transfers to stand-ins, and keeps the replicas that those would have replaced. Empty
 * partitions without another member still go to stand-ins, which answer their reads.
 */
export function withoutStandIns(state: State, plan: Plan, standIns: ReadonlySet<string>): Plan {
  if (standIns.size === 0) return plan;
  const needed = neededReplicas(state);
  const othersOf = ({ inSync }: PartitionRecord) =>
    inSync.map(({ member }) => nameOf(member)).filter((name) => !standIns.has(name));
  const isSafe = ({ partition, to }: Move) => {
    const record = state.partitions[partition]!;
    return !standIns.has(to) || endsWithProcesses(state, record) ||
      (record.storeGeneration === undefined && othersOf(record).length === 0);
  };
  return {
    ...plan,
    repairs: plan.repairs.filter(isSafe),
    moves: plan.moves.filter(isSafe),
    surplus: plan.surplus.filter(({ partition, member }) => {
      const record = state.partitions[partition]!, others = othersOf(record);
      const isInSync = record.inSync.some((one) => nameOf(one.member) === member);
      return !isInSync || others.filter((name) => name !== member).length >= needed ||
        endsWithProcesses(state, record);
    }),
  };
}

/** Cause and remedy, if a drain cannot end without stand-ins. */
export function describeWaitingDrain(state: State): string | undefined {
  const drained = state.members.filter((one) => one.session !== undefined && !takesShare(one));
  if (drained.length === 0) return undefined;
  const standIns = standInsOf(state);
  const hosts = state.members.filter((one) => takesShare(one) && !standIns.has(one.name));
  if (standIns.size === 0 || hosts.length >= neededReplicas(state)) return undefined;
  const holders = drained.filter(({ id }) =>
    state.partitions.some(({ inSync }) => inSync.some(({ member }) => member === id))
  );
  if (holders.length === 0) return undefined;
  const quoted = (names: Iterable<string>) =>
    listed([...names].map((name) => `"${name}"`).sort(), ", ");
  return `the drain of ${quoted(holders.map(({ name }) => name))} waits, as ${
    quoted(standIns)
  } can take no replicas while a former directory is awaited: restart with that directory, give it up with remove, or add a member`;
}

function takesShare({ weight, leaving }: MemberRecord): boolean {
  return weight > 0 && leaving !== "permanently";
}

/** How many replicas a partition would have if the stand-ins took their shares. */
function neededReplicas({ members }: State): number {
  const replicas = Math.max(...members.map(({ replicas }) => replicas));
  return Math.max(1, Math.min(replicas, members.filter(takesShare).length));
}

/** Whether all in-sync replicas are in the memory of members that leave. A stand-in is better than their loss. */
function endsWithProcesses(state: State, { inSync }: PartitionRecord): boolean {
  return inSync.length > 0 && inSync.every(({ member }) => {
    const { disk, leaving } = memberOf(state, member)!;
    return disk === undefined && leaving === "permanently";
  });
}
