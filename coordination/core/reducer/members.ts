/**
 * Reducers that start and end incarnations, sessions and leaderships.
 *
 * @module
 */
import {
  type End,
  gone,
  type Join,
  nameTaken,
  type Open,
  type Outcome,
  outdated,
  type Release,
  type SetQuarantine,
} from "../commands.ts";
import type { StateDraft } from "./draft.ts";
import { incarnationOf, nameOf } from "../state.ts";
import { incompatibility } from "../levels.ts";

/** A new incarnation replaces one that is down. It inherits the name, but no replicas. */
export function join(draft: StateDraft, { member, profile }: Join): Outcome | undefined {
  if (incompatibility(draft.before, profile) !== undefined) return outdated;
  const before = draft.named(nameOf(member));
  if (before?.id === member) return undefined;
  if (before?.session !== undefined) return nameTaken;
  if (before !== undefined && incarnationOf(member) <= incarnationOf(before.id)) return outdated;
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
  const { member, start, profile, atMs, quarantine } = command;
  const before = draft.member(member);
  if (before === undefined) return gone;
  if (incompatibility(draft.before, profile) !== undefined) return outdated;
  if (before.session !== undefined) {
    return before.session.start === start
      ? { done: true, number: before.session.number }
      : nameTaken;
  }
  const { number } = draft;
  const { id, name, lastSeenMs, weight, leaving } = before;
  const isSameProcess = before.lastStart === start;
  const awaitsShare = isSameProcess
    ? before.awaitsShare
    : draft.partitions.some(({ data }) => data);
  if (draft.before.pinned !== undefined) draft.set({ pinned: [] });
  draft.setMember({
    ...profile,
    ...((before.lastStart ?? start) === start && { weight }), // it may have been drained
    id,
    name,
    session: Object.freeze({ number, start }),
    ...(awaitsShare === true && { awaitsShare }),
    ...(isSameProcess && leaving !== undefined && { leaving }),
    ...(quarantine !== undefined && { quarantine }),
    ...(lastSeenMs !== undefined && { offlineMs: Math.max(0, atMs - lastSeenMs) }),
  });
  if (!profile.durable && before.lastStart !== undefined && before.lastStart !== start) {
    resetReplicas(draft, member);
  }
  return { done: true, number };
}

/**
 * Lowers the minimum in-sync replicas after a deliberate removal, or when too few members remain.
 */
export function lowerMinInSync(draft: StateDraft, onlyToMembers: boolean): void {
  const { dataMemberCount } = draft;
  draft.partitions.forEach(({ floor = 0, synced }, partition) => {
    const enough = Math.max(1, synced.length, onlyToMembers ? Math.min(floor, dataMemberCount) : 0);
    if (enough < floor) draft.setPartition(partition, { floor: enough });
  });
}

/** A restarted process without persistence keeps its assignments, but must transfer them again. */
function resetReplicas(draft: StateDraft, id: string): void {
  draft.partitions.forEach((one, partition) => {
    const isOwn = ({ member }: { readonly member: string }) => member === id;
    if (one.data === undefined || ![...one.synced, ...one.behind].some(isOwn)) return;
    draft.setPartition(partition, {
      synced: one.synced.filter((replica) => !isOwn(replica)),
      behind: [
        ...one.behind.filter((replica) => !isOwn(replica)),
        Object.freeze({ member: id, added: draft.number }),
      ],
    });
  });
}

/** Ends a session and frees its leaderships. */
export function end(draft: StateDraft, { member, session, atMs, leads }: End): Outcome | undefined {
  const before = draft.member(member);
  if (before?.session?.number !== session) return outdated;
  const { session: over, offlineMs: _, ...rest } = before;
  draft.setMember({ ...rest, lastSeenMs: atMs, lastStart: over!.start });
  draft.partitions.forEach(({ leader, next }, partition) => {
    if (leader?.session !== session) return;
    draft.setPartition(partition, { leader: undefined });
    draft.lead(partition, next);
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
  const hasData = draft.partitions.some(({ data }) => data);
  draft.setMember({
    ...rest,
    ...(quarantine !== undefined ? { quarantine } : hasData && { awaitsShare: true }),
  });
  return undefined;
}

/** Passes each released leadership to its designated successor atomically. */
export function release(draft: StateDraft, { member, tokens }: Release): Outcome | undefined {
  let any = false;
  for (const [partition, token] of tokens) {
    const before = draft.partitions[partition];
    if (before?.leader?.member !== member || before.leader.token !== token) continue;
    any = true;
    draft.setPartition(partition, { leader: undefined });
    draft.lead(partition, before.next);
  }
  return any ? undefined : outdated;
}
