/**
 * Reducers for persistence in a database.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import { type MarkPersisted, type Outcome, outdated } from "../commands.ts";
import { VERSIONS_PER_SECOND } from "../versions.ts";
import type { StateDraft } from "./draft.ts";
import { isPersistenceDue } from "../persistence/loads.ts";
import { changePersistencePolicy } from "./policies.ts";
import type { MemberId } from "../state.ts";

/** Switches persistence on, permanently. */
export function beginPersistence(draft: StateDraft): Outcome | undefined {
  if (!isPersistenceDue(draft.before)) return outdated;
  changePersistencePolicy(draft);
  return undefined;
}

/** Skips stale epochs, since a later leader may have committed without the database. */
export function markPersisted(draft: StateDraft, { epochs }: MarkPersisted): Outcome | undefined {
  const { minReplicas } = draft;
  let any = false;
  for (const [partition, epoch] of epochs) {
    const record = draft.partitions[partition];
    if (record?.leader?.epoch !== epoch || record.storeGeneration === undefined) continue;
    any = true;
    draft.setPartition(partition, {
      persistedGeneration: record.persistedGeneration ?? record.storeGeneration,
      unwritten: undefined,
      loading: undefined,
      minInSync: Math.min(record.minInSync ?? 1, minReplicas),
    });
  }
  return any ? undefined : outdated;
}

/** Replaces all replicas by one that loads the partition. The new `storeGeneration` makes the others drop their data. */
export function beginLoad(draft: StateDraft, partition: number, id: MemberId): boolean {
  const { persistedGeneration, inSync } = draft.partitions[partition]!;
  const member = draft.member(id);
  if (persistedGeneration === undefined || member?.session === undefined) return false;
  if (inSync.some((one) => draft.member(one.member)?.session !== undefined)) return false;
  const skipped = draft.version - draft.before.partitions[partition]!.version;
  assert(!(skipped < VERSIONS_PER_SECOND), "a load's epoch exceeds all earlier fencing tokens");
  const replicas = [Object.freeze({ member: id, addedVersion: draft.version })];
  draft.setPartition(partition, {
    storeGeneration: draft.version,
    loading: true,
    minInSync: 1,
    recoveryVersion: undefined,
    // The database lacks the application's own data, so its hook first starts that empty.
    ...member.hasAppData
      ? { inSync: [], lagging: replicas, lossVersion: draft.version }
      : { inSync: replicas, lagging: [] },
  });
  draft.lead(partition, id);
  return true;
}
