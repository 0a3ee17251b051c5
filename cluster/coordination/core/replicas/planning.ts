/**
 * Translates between the state, which uses member ids, and the planner, which uses names.
 *
 * @module
 */
import { changedPartitions } from "./changed_partitions.ts";
import {
  electLeaders,
  type Move as Transfer,
  type PartitionId,
  type PlacementMember,
  type Plan,
  plan,
  type ReplicaSet,
} from "../../placement/mod.ts";
import type { Lead } from "../commands.ts";
import { withDetours } from "./detours.ts";
import { standInsOf, withoutStandIns } from "./stand_ins.ts";
import {
  canReceive,
  type MemberId,
  type MemberRecord,
  type Move,
  nameOf,
  type PartitionRecord,
  type State,
} from "../state.ts";

/** Whether a member can be assigned replicas. */
export function canHostReplicas(member: MemberRecord): boolean {
  const { session, leaving, weight, disk, quarantine } = member;
  return session !== undefined && leaving === undefined && weight > 0 && disk !== "fails" &&
    quarantine === undefined;
}

/** Whether a member can be assigned replicas, and has passed its probation. */
export function isEstablishedHost(member: MemberRecord): boolean {
  return !member.onProbation && canHostReplicas(member);
}

/** The largest `replicas` of any member. */
export function replicationFactor({ members }: State): number {
  return Math.max(1, ...members.map(({ replicas }) => replicas));
}

/** Whether the same members hold the same shares. */
export function samePlacementInputs(
  a: readonly MemberRecord[],
  b: readonly MemberRecord[],
): boolean {
  return a.length === b.length && a.every((one, i) => {
    const other = b[i]!;
    return one.id === other.id && one.weight === other.weight && one.zone === other.zone &&
      one.leaving === other.leaving && canHostReplicas(one) === canHostReplicas(other);
  });
}

/** A member that is down is planned for like any other, so that it counts toward `minReplicas`. */
function isQuarantined({ quarantine, session }: MemberRecord): boolean {
  return quarantine !== undefined && session !== undefined;
}

function placementMembers(members: readonly MemberRecord[]): readonly PlacementMember[] {
  return members.filter(({ isNew }) => isNew === undefined).map((member) => ({
    name: member.name,
    zone: member.zone,
    weight: member.leaving === "permanently" || isQuarantined(member) ? 0 : member.weight,
    live: member.session !== undefined && member.leaving !== "temporarily" &&
      member.disk !== "fails",
  }));
}

function replicaSetOf(
  { leader, nextLeader, inSync, lagging }: PartitionRecord,
  eligible?: ReadonlySet<MemberId>,
): ReplicaSet {
  const names = inSync.map(({ member }) => nameOf(member));
  // A pending handoff counts as done, or successive plans would undo each other forever.
  const first = leader &&
    nameOf(nextLeader !== undefined && eligible?.has(nextLeader) ? nextLeader : leader.member);
  return {
    replicas: first === undefined ? names : [first, ...names.filter((name) => name !== first)],
    lagging: lagging.map(({ member }) => nameOf(member)),
  };
}

/**
 * A member without a disk that fails during its probation is unlikely to return with its replicas. It
 * loses its share at once, provided that the established members can hold all replicas.
 */
function withoutFailedProbation({ members }: State, replicas: number): readonly MemberRecord[] {
  if (members.filter(isEstablishedHost).length < replicas) return members;
  return members.map((member) =>
    member.onProbation && member.session === undefined && member.disk === undefined
      ? { ...member, weight: 0 }
      : member
  );
}

/** The limit of a zone in replicas per unit of weight, or `Infinity`. */
export function zoneLimitOf({ zoneLimits }: State, zone: string = ""): number {
  return zoneLimits?.find(([name]) => name === zone)?.[1] ?? Infinity;
}

/** The members as the planner sees them. Stand-ins have no share, unless no other member can take it. */
export function plannedMembers(state: State): readonly PlacementMember[] {
  const replicas = replicationFactor(state);
  const standIns = standInsOf(state);
  const hasOtherHost = state.members.some((one) => canHostReplicas(one) && !standIns.has(one.name));
  const members = withoutFailedProbation(state, replicas)
    .map((member) => hasOtherHost && standIns.has(member.name) ? { ...member, weight: 0 } : member);
  return placementMembers(members).map((member) => ({
    ...member,
    maxReplicas: member.weight && member.weight * zoneLimitOf(state, member.zone),
  }));
}

export function planOf(state: State): Plan {
  const replicas = replicationFactor(state);
  const minReplicas = Math.min(
    replicas,
    Math.max(1, ...state.members.map((member) => member.minReplicas)),
  );
  const hosts = state.members.filter(canHostReplicas);
  const eligible = new Set(hosts.map(({ id }) => id));
  const planned = plan({
    members: plannedMembers(state),
    partitions: state.partitions.length,
    replicas,
    minReplicas,
    current: state.partitions.map((record) => replicaSetOf(record, eligible)),
  });
  const standIns = standInsOf(state);
  const receivers = hosts.filter(({ name }) => !standIns.has(name));
  const released = withoutLeavers(state, planned, receivers, minReplicas);
  const routed = withDetours(state, released, receivers);
  return withoutDisplaced(state, withoutStandIns(state, routed, standIns));
}

/**
 * The planner keeps a replica on a member without weight while those that could take it are down. A
 * shutdown would end before their eviction, so it needs only `minReplicas` others in sync.
 */
function withoutLeavers(
  { members, partitions }: State,
  plan: Plan,
  hosts: readonly MemberRecord[],
  minReplicas: number,
): Plan {
  const leavers = members.filter(({ leaving }) => leaving === "permanently").map(({ name }) =>
    name
  );
  if (leavers.length === 0) return plan;
  const hostNames = new Set(hosts.map(({ name }) => name));
  const surplus = [...plan.surplus];
  const replicas = plan.replicas.map((names, partition) => {
    const kept = names.filter((name) => leavers.includes(name));
    if (kept.length === 0) return names;
    const inSync = partitions[partition]!.inSync.map(({ member }) => nameOf(member));
    const staying = names.filter((name) => hostNames.has(name));
    if (staying.length < minReplicas || staying.some((name) => !inSync.includes(name))) {
      return names;
    }
    for (const member of kept) surplus.push({ partition: partition as PartitionId, member });
    return names.filter((name) => !kept.includes(name));
  });
  return { ...plan, replicas, surplus };
}

/** A partition that waits for displaced replicas is not lost, and gets no others. */
function withoutDisplaced({ partitions }: State, plan: Plan): Plan {
  if (partitions.every(({ displaced }) => displaced === undefined)) return plan;
  const isFree = (partition: number) => partitions[partition]!.displaced === undefined;
  return {
    ...plan,
    repairs: plan.repairs.filter(({ partition }) => isFree(partition)),
    moves: plan.moves.filter(({ partition }) => isFree(partition)),
    lost: plan.lost.filter(isFree),
  };
}

/** Leaders for partitions that have none. A member whose disk fails is the last resort, for reads. */
export function elected(
  members: readonly MemberRecord[],
  partitions: readonly PartitionRecord[],
  free: readonly number[],
): readonly Lead[] {
  const leads = electAmong(members, partitions, free);
  if (!members.some(({ disk }) => disk === "fails")) return leads;
  const led = new Map(leads);
  const anyDisk = members.map(({ disk: _, ...member }) => member);
  return [...leads, ...electAmong(anyDisk, partitions, free.filter((id) => !led.has(id)))];
}

function electAmong(
  members: readonly MemberRecord[],
  partitions: readonly PartitionRecord[],
  free: readonly number[],
): readonly Lead[] {
  if (free.length === 0) return [];
  const ids = idsByName(members);
  const chosen = electLeaders({
    members: placementMembers(members),
    current: partitions.map((record) => replicaSetOf(record)),
    partitions: free as never,
  });
  return chosen.map(({ partition, leader }) => [partition, ids.get(leader)!]);
}

export function idsByName(members: readonly MemberRecord[]): ReadonlyMap<string, MemberId> {
  return new Map(members.map(({ id, name }) => [name, id]));
}

export function moveOf(
  { partition, from, to }: Transfer,
  ids: ReadonlyMap<string, MemberId>,
): Move {
  const source = from === undefined ? undefined : ids.get(from);
  return { partition, ...(source !== undefined && { from: source }), to: ids.get(to)! };
}

/** Transfers in progress. One that makes none must not hold up a repair. */
export function running({ members, partitions }: State): readonly Transfer[] {
  const records = new Map(members.map((member) => [member.id, member]));
  const makesProgress = (from: MemberId | undefined, id: MemberId) =>
    canReceive(records.get(id), records.get(from ?? ""));
  return partitions.flatMap(({ leader, inSync, lagging }, partition) =>
    lagging.filter(({ member }) => makesProgress(leader?.member, member)).map(({ member }) => ({
      partition: partition as Transfer["partition"],
      from: undefined,
      to: nameOf(member),
      sources: [leader?.member ?? inSync[0]?.member ?? ""].map(nameOf),
    }))
  );
}

/** Whether two states need the same placement decisions, as when only settings changed or partitions got their first write. */
export function samePlacement(a: State, b: State): boolean {
  return a.members === b.members && a.pinned === b.pinned && a.rebalance === b.rebalance &&
    a.pausedUntilMs === b.pausedUntilMs && a.zoneLimits === b.zoneLimits &&
    changedPartitions(a.partitions, b.partitions).every((partition) => {
      const [old, now] = [a.partitions[partition]!, b.partitions[partition]!];
      return old.storeGeneration === undefined && old.inSync === now.inSync &&
        old.lagging === now.lagging && old.displaced === now.displaced &&
        old.leader === now.leader && old.nextLeader === now.nextLeader;
    });
}
