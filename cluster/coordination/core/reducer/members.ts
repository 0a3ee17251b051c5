/**
 * Reducers that start and end incarnations, sessions and leaderships.
 *
 * @module
 */
import {
  alive,
  type End,
  type Evict,
  gone,
  type Join,
  nameTaken,
  type Open,
  type Outcome,
  outdated,
  type Release,
  type SetQuarantine,
} from "../commands.ts";
import { hasFeature } from "../features.ts";
import { displaceEmptied, giveUpDisplaced, passOnReplicas } from "./directories.ts";
import type { StateDraft } from "./draft.ts";
import { incarnationOf, nameOf } from "../state.ts";
import { incompatibility } from "../levels.ts";

/** A new incarnation replaces one that is down. It inherits the name, and only the replicas in its own directory. */
export function join(draft: StateDraft, { member, profile }: Join): Outcome | undefined {
  if (incompatibility(draft.before, profile) !== undefined) return outdated;
  const before = draft.named(nameOf(member));
  if (before?.id === member) return undefined;
  if (before?.session !== undefined) return nameTaken;
  if (before !== undefined && incarnationOf(member) <= incarnationOf(before.id)) return outdated;
  if (hasFeature(draft.before, "displacedReplicas")) {
    passOnReplicas(draft, before, { member, profile });
  }
  if (before !== undefined) draft.removeMember(before.id);
  const { lastSeenMs } = before ?? draft.departed(nameOf(member)) ?? {};
  draft.setMember({
    ...profile,
    id: member,
    name: nameOf(member),
    ...(lastSeenMs !== undefined && { lastSeenMs }),
    ...((before === undefined || before.isNew === true) && { isNew: true }),
  });
  return undefined;
}

/** A member has at most one session, so a second process with its name cannot displace it. */
export function open(draft: StateDraft, command: Open): Outcome {
  const { member, processId, profile, atMs, quarantine } = command;
  const before = draft.member(member);
  if (before === undefined) return gone;
  if (incompatibility(draft.before, profile) !== undefined) return outdated;
  if (before.session !== undefined) {
    return before.session.processId === processId
      ? { done: true, number: before.session.number }
      : nameTaken;
  }
  const number = draft.version;
  const { id, name, lastSeenMs, weight, leaving } = before;
  const isSameProcess = before.lastProcessId === processId;
  const awaitsShare = isSameProcess
    ? before.awaitsShare
    : draft.partitions.some(({ hasData }) => hasData);
  if (draft.before.pinned !== undefined) draft.set({ pinned: [] });
  draft.setMember({
    ...profile,
    ...((before.lastProcessId ?? processId) === processId && { weight }), // it may have been drained
    id,
    name,
    session: Object.freeze({ number, processId }),
    ...(awaitsShare === true && { awaitsShare }),
    ...(isSameProcess && leaving !== undefined && { leaving }),
    ...(isSameProcess && before.keepsVote && { keepsVote: true }),
    ...(quarantine !== undefined && { quarantine }),
    ...(lastSeenMs !== undefined && { offlineMs: Math.max(0, atMs - lastSeenMs) }),
  });
  if (
    !profile.durable && before.lastProcessId !== undefined && before.lastProcessId !== processId
  ) {
    if (before.durable && hasFeature(draft.before, "displacedReplicas")) {
      displaceEmptied(draft, before);
    }
    resetReplicas(draft, member);
  }
  return { done: true, number };
}

/** Removes a member that is down. An operator's removal also gives up its displaced replicas. */
export function evict(draft: StateDraft, command: Evict): Outcome | undefined {
  const { member: id, reason, uncompared, atMs } = command;
  const member = draft.member(id);
  const hadDisplaced = reason === "removed" && giveUpDisplaced(draft, id);
  const departed = {
    name: nameOf(id),
    reason,
    lastSeenMs: member?.lastSeenMs ?? atMs,
    ...(hasFeature(draft.before, "departureProofs") &&
      { incarnation: incarnationOf(id), ...(uncompared && { uncompared }) }),
  };
  if (member === undefined) return hadDisplaced ? void draft.addDeparture(departed) : gone;
  if (member.session !== undefined) return hadDisplaced ? undefined : alive;
  draft.removeMember(id, departed);
  lowerMinInSync(draft, reason === "evicted");
  return undefined;
}

/**
 * Lowers the minimum in-sync replicas after a deliberate removal, or when too few members remain.
 */
export function lowerMinInSync(draft: StateDraft, onlyToMembers: boolean): void {
  const { dataMemberCount } = draft;
  draft.partitions.forEach(({ minInSync = 0, inSync }, partition) => {
    const enough = Math.max(
      1,
      inSync.length,
      onlyToMembers ? Math.min(minInSync, dataMemberCount) : 0,
    );
    if (enough < minInSync) draft.setPartition(partition, { minInSync: enough });
  });
}

/** A restarted process without persistence keeps its assignments, but must transfer them again. */
function resetReplicas(draft: StateDraft, id: string): void {
  draft.partitions.forEach((one, partition) => {
    const isOwn = ({ member }: { readonly member: string }) => member === id;
    if (one.hasData === undefined || ![...one.inSync, ...one.lagging].some(isOwn)) return;
    draft.setPartition(partition, {
      inSync: one.inSync.filter((replica) => !isOwn(replica)),
      lagging: [
        ...one.lagging.filter((replica) => !isOwn(replica)),
        Object.freeze({ member: id, addedVersion: draft.version }),
      ],
    });
  });
}

/** Ends a session and frees its leaderships. */
export function end(draft: StateDraft, { member, session, atMs, leads }: End): Outcome | undefined {
  const before = draft.member(member);
  if (before?.session?.number !== session) return outdated;
  const { session: over, offlineMs: _, ...rest } = before;
  draft.setMember({ ...rest, lastSeenMs: atMs, lastProcessId: over!.processId });
  draft.partitions.forEach(({ leader, nextLeader }, partition) => {
    if (leader?.session !== session) return;
    draft.setPartition(partition, { leader: undefined });
    draft.lead(partition, nextLeader);
  });
  for (const [partition, id] of leads) draft.lead(partition, id);
  return undefined;
}

/** After a quarantine a member is ready once it holds its share again. */
export function setQuarantine(
  draft: StateDraft,
  { member, session, quarantine }: SetQuarantine,
): Outcome | undefined {
  const before = draft.member(member);
  if (before?.session?.number !== session) return outdated;
  const { quarantine: _, ...rest } = before;
  const hasData = draft.partitions.some(({ hasData }) => hasData);
  draft.setMember({
    ...rest,
    ...(quarantine !== undefined ? { quarantine } : hasData && { awaitsShare: true }),
  });
  return undefined;
}

/** Passes each released leadership to its designated successor atomically. */
export function release(draft: StateDraft, { member, epochs }: Release): Outcome | undefined {
  let any = false;
  for (const [partition, epoch] of epochs) {
    const before = draft.partitions[partition];
    if (before?.leader?.member !== member || before.leader.epoch !== epoch) continue;
    any = true;
    draft.setPartition(partition, { leader: undefined });
    draft.lead(partition, before.nextLeader);
  }
  return any ? undefined : outdated;
}
