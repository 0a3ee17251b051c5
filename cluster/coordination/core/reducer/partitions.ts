import type { Assign, PartitionChange } from "../commands.ts";
import { hasFeature } from "../features.ts";
import type { StateDraft } from "./draft.ts";
import type { MemberId, PartitionRecord, Replica } from "../state.ts";
import { beginLoad } from "./persistence.ts";

/** Applies the assignments that are still valid. @returns Whether any was. */
export function assign(
  draft: StateDraft,
  { changes, moves, endsRebalance, allowsLeaders, atMs }: Assign,
): boolean {
  let any = allowsLeaders === true && draft.allowLeaders();
  for (const change of changes) any = changed(draft, change) || any;
  const { rebalance } = draft;
  const running = rebalance !== undefined && rebalance.durationMs === undefined;
  if (any && moves !== undefined && moves.length > 0) {
    any = true;
    draft.set({
      rebalance: Object.freeze({
        version: running ? rebalance.version : draft.version,
        startedMs: running ? rebalance.startedMs : atMs,
        moves: Object.freeze([...running ? rebalance.moves : [], ...moves]),
      }),
    });
  }
  const now = draft.rebalance;
  if (endsRebalance === true && now !== undefined && now.durationMs === undefined) {
    any = true;
    draft.set({
      rebalance: Object.freeze({ ...now, durationMs: Math.max(0, atMs - now.startedMs) }),
    });
  }
  return any;
}

function changed(draft: StateDraft, change: PartitionChange): boolean {
  const {
    partition,
    expectedVersion,
    lead,
    nextLeader,
    lost,
    recovered,
    empty,
    unreachable,
    replicaLost,
  } = change;
  const before = draft.partitions[partition];
  if (before === undefined || before.version !== expectedVersion) return false;
  if (change.load !== undefined) return beginLoad(draft, partition, change.load);
  const known = new Map([...before.inSync, ...before.lagging].map((one) => [one.member, one]));
  const replicas = (ids: readonly MemberId[]): readonly Replica[] =>
    ids.filter((id) => draft.member(id) !== undefined)
      .map((member) => known.get(member) ?? Object.freeze({ member, addedVersion: draft.version }));
  const inSync = change.inSync === undefined ? before.inSync : replicas(change.inSync);
  const lagging = change.lagging === undefined ? before.lagging : replicas(change.lagging);
  const { minInSync, leader } = before;
  const isFree = lost === true || recovered === true || replicaLost === true;
  if (!isFree && !mayHold(before, inSync)) return false;
  if (unreachable === true && inSync.length < (minInSync ?? 1)) return false;
  // In a stored log of level 1, any assignment lowers the minimum, also one that adds a replacement.
  const shrinks = inSync.length < before.inSync.length ||
    !hasFeature(draft.before, "stableMinInSync");
  const isWanted = unreachable === undefined && !isFree;
  const attainable = Math.max(
    1,
    inSync.length,
    shrinks || minInSync === undefined ? 0 : Math.min(draft.dataMemberCount, draft.minReplicas),
  );
  draft.setPartition(partition, {
    inSync,
    lagging,
    ...(leader !== undefined && !inSync.some(({ member }) => member === leader.member) &&
      { leader: undefined }),
    ...(minInSync !== undefined && isWanted && { minInSync: Math.min(minInSync, attainable) }),
    ...(recovered === true &&
      {
        recovering: undefined,
        displaced: undefined,
        recoveryVersion: draft.version,
        minInSync: 1,
      }),
    ...(empty === true &&
      { storeGeneration: undefined, minInSync: undefined, recoveryVersion: undefined }),
    ...(empty === true && inSync.length === 0 && { hasData: undefined, lagging: [] }), // as if never assigned
    ...(nextLeader !== undefined && { nextLeader: nextLeader ?? undefined }),
    ...(lost === true && { lossVersion: draft.version }),
  });
  if (lead !== undefined) draft.lead(partition, lead);
  return true;
}

/**
 * The leader must stay in sync. If the partition has data, the in-sync set may only shrink, and not
 * to zero.
 */
function mayHold(
  { inSync: before, leader, hasData }: PartitionRecord,
  after: readonly Replica[],
): boolean {
  if (leader !== undefined && !after.some(({ member }) => member === leader.member)) return false;
  if (hasData === undefined) return true;
  if (before.length > 0 && after.length === 0) return false;
  return after.every((replica) => before.includes(replica));
}
