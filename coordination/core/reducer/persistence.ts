/**
 * Reducers for persistence in a database.
 *
 * @module
 */
import { type MarkPersisted, type Outcome, outdated } from "../commands.ts";
import type { StateDraft } from "./draft.ts";
import { isPersistenceDue } from "../persistence/loads.ts";
import type { MemberId } from "../state.ts";

/** Switches persistence on, permanently. */
export function beginPersistence(draft: StateDraft): Outcome | undefined {
  if (!isPersistenceDue(draft.before)) return outdated;
  changePersistencePolicy(draft);
  return undefined;
}

/** Requests name their partition's version, so a new one makes each leader learn of the policy first. */
export function changePersistencePolicy(draft: StateDraft): void {
  draft.set({ persistence: draft.number });
  for (const partition of draft.partitions.keys()) draft.setPartition(partition, {});
}

/** Skips stale tokens, since a later leader may have committed without the database. */
export function markPersisted(draft: StateDraft, { tokens }: MarkPersisted): Outcome | undefined {
  const { minReplicas } = draft;
  let any = false;
  for (const [partition, token] of tokens) {
    const record = draft.partitions[partition];
    if (record?.leader?.token !== token || record.stored === undefined) continue;
    any = true;
    draft.setPartition(partition, {
      persisted: record.persisted ?? record.stored,
      unwritten: undefined,
      loading: undefined,
      floor: Math.min(record.floor ?? 1, minReplicas),
    });
  }
  return any ? undefined : outdated;
}

/** Replaces all replicas by one that loads the partition. The new `stored` makes the others drop their data. */
export function beginLoad(draft: StateDraft, partition: number, id: MemberId): boolean {
  const { persisted, synced } = draft.partitions[partition]!;
  const member = draft.member(id);
  if (persisted === undefined || member?.session === undefined) return false;
  if (synced.some((one) => draft.member(one.member)?.session !== undefined)) return false;
  const replicas = [Object.freeze({ member: id, added: draft.number })];
  draft.setPartition(partition, {
    stored: draft.number,
    loading: true,
    floor: 1,
    chosen: undefined,
    // The database lacks the application's own data, so its hook first starts that empty.
    ...member.copies
      ? { synced: [], behind: replicas, lost: draft.number }
      : { synced: replicas, behind: [] },
  });
  draft.lead(partition, id);
  return true;
}
