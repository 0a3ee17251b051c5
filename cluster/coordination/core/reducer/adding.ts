/**
 * Selects the lagging replica that applications see as `adding`. An application with its own data
 * sends its writes to that one alone, and only while it is live. A copy of such data is therefore
 * complete only if its replica has been `adding`, in one session, from the copy's start to its commit.
 *
 * @module
 */
import { hasFeature } from "../features.ts";
import { canReceive, type PartitionRecord, type Replica } from "../state.ts";
import type { StateDraft } from "./draft.ts";

/**
 * Keeps each partition's `adding` replica at the end of `lagging`. It gives way only if it can make no
 * progress and another can. Call this after a command's other changes.
 */
export function selectAdding(draft: StateDraft): void {
  if (!hasFeature(draft.before, "addingVersions")) return;
  const { hasAppData } = draft;
  draft.partitions.forEach(({ lagging, leader, addingVersion }, partition) => {
    if (lagging.length === 0 || (!hasAppData && addingVersion === undefined)) return;
    const previous = draft.before.partitions[partition]!.lagging.at(-1);
    const current = lagging.find((one) => one === previous);
    const makesProgress = ({ member }: Replica): boolean =>
      canReceive(draft.member(member), leader && draft.member(leader.member));
    const adding = current !== undefined && makesProgress(current)
      ? current
      : lagging.find(makesProgress) ?? lagging.at(-1)!;
    // A session's number is the version that opened it.
    const continues = adding === current && addingVersion !== undefined &&
      (draft.member(adding.member)?.session?.number ?? 0) <= addingVersion;
    if (continues && adding === lagging.at(-1)) return;
    draft.setPartition(partition, {
      lagging: [...lagging.filter((one) => one !== adding), adding],
      addingVersion: continues ? addingVersion : draft.version,
    });
  });
}

/**
 * Whether a replica that reports a complete copy may lack writes of the application.
 *
 * @param copiedVersion The partition's `addingVersion` when the copy began. The leader of a store
 * names none, since its report is bound to the record's version.
 */
export function mayHaveMissedWrites(
  draft: StateDraft,
  { addingVersion, storeGeneration, lagging }: PartitionRecord,
  replica: Replica,
  copiedVersion: number | undefined,
): boolean {
  if (addingVersion === undefined) return false;
  if (draft.member(replica.member)?.session === undefined) return true;
  if (storeGeneration !== undefined) return false;
  return replica !== lagging.at(-1) || copiedVersion !== addingVersion;
}
