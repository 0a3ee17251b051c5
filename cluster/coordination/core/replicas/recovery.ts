/**
 * The members that the recovery of partitions waits for, and those that it must keep.
 *
 * @module
 */
import { listed } from "../../../../kit/pure/words.ts";
import {
  hasOnlyDurableReplica,
  type MemberId,
  memberOf,
  type MemberRecord,
  nameOf,
  type Replica,
  type State,
} from "../state.ts";

/** Partitions with store data whose in-sync set is unknown. */
export function partitionsInRecovery({ partitions }: State): readonly number[] {
  return partitions.flatMap(({ storeGeneration, recovering, inSync, persistedGeneration }, id) =>
    storeGeneration !== undefined &&
      (recovering === true || (inSync.length === 0 && persistedGeneration === undefined))
      ? [id]
      : []
  );
}

/** The members that are down, but not known to be gone. Any of them may have the newest replica. */
export function awaitedMembers({ members }: State): readonly MemberRecord[] {
  return members.filter(({ session, isGone }) => session === undefined && !isGone);
}

/** The members that are gone, and whose disks have an in-sync replica of a partition. */
export function absentDisks(state: State, partition: number): readonly MemberId[] {
  return state.partitions[partition]!.inSync.map(({ member }) => member)
    .filter((id) => isAbsentDisk(memberOf(state, id)));
}

/** Whether all in-sync replicas of a partition are on the disks of members that are gone. */
export function awaitsAbsentDisk(state: State, partition: number): boolean {
  const { length } = absentDisks(state, partition);
  return length > 0 && length === state.partitions[partition]!.inSync.length;
}

/**
 * Whether a member that is down may be evicted, which makes it delete its replicas if it returns.
 * During a recovery, the state does not show which partitions need an absent disk.
 */
export function isEvictable(state: State, member: MemberRecord): boolean {
  return !hasOnlyDurableReplica(state, member.id) &&
    !(isAbsentDisk(member) && state.partitions.some(({ recovering }) => recovering));
}

/**
 * The partitions whose data the removal of a name may give up: no live member and no database is
 * known to have what that member, which is down, or its former directories have.
 */
export function partitionsOnlyOn(state: State, name: string): readonly number[] {
  const isLive = ({ member }: Replica) => memberOf(state, member)?.session !== undefined;
  const isAbsent = (one: Replica) => nameOf(one.member) === name && !isLive(one);
  const isAwaited = awaitedMembers(state).some((one) => one.name === name && !one.isNew);
  const hasAppData = state.members.some(({ hasAppData }) => hasAppData);
  return state.partitions.flatMap((record, id) => {
    const { inSync, displaced = [], recovering, storeGeneration, persistedGeneration } = record;
    const hasData = storeGeneration !== undefined && persistedGeneration === undefined;
    if (!hasData && !(hasAppData && record.hasData)) return [];
    const isHolder = inSync.some(isAbsent) ||
      displaced.some(({ member }) => nameOf(member) === name);
    // During a recovery the record may be older than the replicas.
    return (recovering ? isHolder || isAwaited : isHolder && !inSync.some(isLive)) ? id : [];
  });
}

/** Cause and remedy, if partitions in recovery wait for members that are down. */
export function describeRecovery(state: State): string | undefined {
  if (state.rebootstrapped || state.members.every(({ session }) => session)) return undefined;
  const partitions = partitionsInRecovery(state);
  const names = (ids: readonly MemberId[]) =>
    listed([...new Set(ids)].map((id) => `"${nameOf(id)}"`).sort(), ", ");
  const awaited = awaitedMembers(state).map(({ id }) => id);
  if (partitions.length > 0 && awaited.length > 0) {
    return `the recovery of partitions waits for ${
      names(awaited)
    }, which may have the newest replicas: start or remove each`;
  }
  const absent = partitions.filter((id) => awaitsAbsentDisk(state, id))
    .flatMap((id) => absentDisks(state, id));
  if (replacedDirectories(state).length > 0) {
    absent.push(...awaited.filter((id) => hasOnlyDurableReplica(state, id)));
  }
  return absent.length === 0
    ? undefined
    : `some partitions are only on the disks of ${
      names(absent)
    }: start one with its directory, or remove them all to give up that data`;
}

/** The members that are down, and at whose address an unnamed member has started without their directory. */
export function replacedDirectories({ members }: State): readonly MemberRecord[] {
  return members.filter(({ session, disk, addr }) =>
    session === undefined && disk !== undefined &&
    members.some((one) => one.session && one.addr === addr && one.name.startsWith(`${addr}-`))
  );
}

function isAbsentDisk(member: MemberRecord | undefined): boolean {
  return member?.isGone === true && member.disk !== undefined;
}
