/**
 * Displaced replicas. A member that starts without its directory replaces its former self, whose
 * disk may have a partition's only data. That partition then waits for the directory or for
 * `remove()`, as it would for a member that is down.
 *
 * @module
 */
import { listed } from "../../../../kit/pure/words.ts";
import {
  incarnationOf,
  type MemberId,
  memberNamed,
  memberOf,
  type MemberRecord,
  nameOf,
  type PartitionRecord,
  type Profile,
  type State,
} from "../state.ts";

/** The first incarnation that used a member's directory. */
export function originOf({ id, origin }: Pick<MemberRecord, "id" | "origin">): number {
  return origin ?? incarnationOf(id);
}

/** Whether a partition may have data that only this member's directory can bring back. */
export function dependsOn(state: State, record: PartitionRecord, holder: MemberRecord): boolean {
  const { hasData, storeGeneration, persistedGeneration, recovering, inSync } = record;
  const isOnDisk = holder.disk !== undefined && persistedGeneration === undefined &&
    (storeGeneration !== undefined || (holder.durable && hasData === true));
  const isLive = (id: MemberId) => id !== holder.id && memberOf(state, id)?.session !== undefined;
  return isOnDisk && inSync.some(({ member }) => member === holder.id) &&
    (recovering === true || !inSync.some(({ member }) => isLive(member)));
}

/** The live members that share an in-sync set with a member that has a disk. */
export function liveHoldersBeside(
  state: State,
  { id, disk }: MemberRecord,
): readonly MemberRecord[] {
  if (disk === undefined) return [];
  const sets = state.partitions.filter(({ hasData, inSync }) =>
    hasData && inSync.some(({ member }) => member === id)
  );
  const ids = new Set(sets.flatMap(({ inSync }) => inSync.map(({ member }) => member)));
  return state.members.filter((one) => ids.has(one.id) && one.session !== undefined);
}

/** The ids under which the displaced replicas of a member's name were assigned. */
export function displacedIds({ partitions }: State, name: string): readonly MemberId[] {
  const ids = partitions.flatMap(({ displaced = [] }) => displaced.map(({ member }) => member));
  return [...new Set(ids)].filter((id) => nameOf(id) === name);
}

/** The sorted names of the members whose directories a partition without a live replica waits for. */
export function awaitedDirectories(state: State): readonly string[] {
  const ids = state.partitions.flatMap((record) => {
    const holders = record.inSync.flatMap(({ member }) => memberOf(state, member) ?? []);
    if (holders.some(({ session }) => session !== undefined)) return [];
    const down = holders.filter((holder) => dependsOn(state, record, holder)).map(({ id }) => id);
    return [...down, ...(record.displaced ?? []).map(({ member }) => member)];
  });
  return [...new Set(ids.map(nameOf))].sort();
}

/**
 * Whether a directory that a joining member lacks may record its name. The record of a departure does
 * not say whether that member had one, so it counts wherever directories are in use. Only the
 * name of a member that has left, as each without a directory does at a restart, is free for such a one.
 */
export function isNameOfDirectory(
  state: State,
  member: MemberId,
  { disk }: Pick<Profile, "disk">,
): boolean {
  const name = nameOf(member);
  const known = memberNamed(state, name);
  if (known?.id === member) return false;
  if (displacedIds(state, name).length > 0) return true;
  if (known !== undefined) return known.disk !== undefined;
  const departed = state.departed.find((one) => one.name === name);
  if (departed === undefined || disk !== undefined) return departed !== undefined;
  return departed.reason !== "left" && state.members.some((one) => one.disk !== undefined);
}

/** Cause and remedy, if a new incarnation must not replace a member that is down. */
export function replacementObstacle(
  state: State,
  holder: MemberRecord,
  profile: Pick<Profile, "disk" | "persists" | "origin">,
): string | undefined {
  if (profile.origin === originOf(holder)) return undefined;
  // Persistence is permanent, and would then refuse this member's earlier configuration.
  const switches = profile.persists && profile.disk === undefined &&
    state.persistence === undefined;
  if (!switches || !state.partitions.some((record) => dependsOn(state, record, holder))) {
    return undefined;
  }
  return `some partitions are only in the directory of ${holder.name}: start it with 'dir' again, and drain it to another member before you switch to 'persist'. ` +
    "If that directory is lost, start without 'persist' and call remove()";
}

/** Cause and both remedies, if partitions wait for displaced replicas. */
export function describeDisplaced({ partitions }: State): string | undefined {
  const waiting = partitions.filter(({ displaced }) => displaced !== undefined);
  if (waiting.length === 0) return undefined;
  const names = waiting.flatMap(({ displaced }) => displaced!.map(({ member }) => nameOf(member)));
  return `the data of ${waiting.length} of ${partitions.length} partitions is in the former directories of ${
    listed([...new Set(names)].map((name) => `"${name}"`).sort(), ", ")
  }, which started without them: restart each with its directory, or remove each to give up that data`;
}
