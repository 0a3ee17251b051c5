/**
 * Reducers that keep track of the replicas in a member's directory when its incarnation changes.
 * A stored log of a level below 8 replays without them.
 *
 * @module
 */
import { dependsOn, originOf } from "../replicas/displaced.ts";
import {
  type DisplacedReplica,
  type MemberId,
  type MemberRecord,
  nameOf,
  type Profile,
  type Replica,
} from "../state.ts";
import type { StateDraft } from "./draft.ts";

/**
 * Gives a new incarnation the in-sync replicas that are in its directory, and displaces the only
 * replicas that are in its predecessor's. No write has committed without either.
 */
export function passOnReplicas(
  draft: StateDraft,
  predecessor: MemberRecord | undefined,
  { member, profile }: { readonly member: MemberId; readonly profile: Profile },
): void {
  const isInDirectory = (one: DisplacedReplica) =>
    one.origin !== undefined && one.origin === profile.origin &&
    nameOf(one.member) === nameOf(member);
  draft.partitions.forEach((record, partition) => {
    const own = record.inSync.find((one) => one.member === predecessor?.id);
    const former = own && { ...own, origin: originOf(predecessor!) };
    const isNeeded = former !== undefined && dependsOn(draft.before, record, predecessor!);
    const displaced = [...record.displaced ?? [], ...isNeeded ? [Object.freeze(former)] : []];
    const found = former && isInDirectory(former) ? former : displaced.find(isInDirectory);
    if (found === undefined && !isNeeded) return;
    if (found === undefined || !profile.durable) {
      // A directory that has lost part of its data must prove by a report what it still has.
      const unlinked = displaced.map((one) => isInDirectory(one) ? withoutOrigin(one) : one);
      // A transfer of the application's data would start empty once its last source is gone.
      const hasNoSource = record.storeGeneration === undefined &&
        record.inSync.every((one) => one === own);
      return draft.setPartition(partition, {
        displaced: unlinked,
        ...(hasNoSource && { lagging: [] }),
      });
    }
    draft.setPartition(partition, {
      inSync: [...record.inSync, Object.freeze({ member, addedVersion: found.addedVersion })],
      displaced: displaced.filter((one) => !isInDirectory(one)),
    });
  });
}

/** Displaces the only replicas of a member whose directory has lost its `data` folder. */
export function displaceEmptied(draft: StateDraft, holder: MemberRecord): void {
  draft.partitions.forEach((record, partition) => {
    if (record.storeGeneration === undefined || !dependsOn(draft.before, record, holder)) return;
    const own = record.inSync.filter(({ member }) => member === holder.id);
    draft.setPartition(partition, { displaced: [...record.displaced ?? [], ...own] });
  });
}

/** Stops waiting for the displaced replicas of an incarnation. @returns Whether it had any. */
export function giveUpDisplaced(draft: StateDraft, id: MemberId): boolean {
  let any = false;
  draft.partitions.forEach(({ displaced = [] }, partition) => {
    const others = displaced.filter(({ member }) => member !== id);
    if (others.length === displaced.length) return;
    any = true;
    draft.setPartition(partition, { displaced: others });
  });
  return any;
}

function withoutOrigin({ member, addedVersion }: DisplacedReplica): Replica {
  return Object.freeze({ member, addedVersion });
}
