import type { Assign, PartitionChange } from "../commands.ts";
import { hasFeature } from "../features.ts";
import type { StateDraft } from "./draft.ts";
import type { MemberId, PartitionRecord, Replica } from "../state.ts";
import { beginLoad } from "./persistence.ts";

/** Applies the assignments that are still valid. @returns Whether any was. */
export function assign(
  draft: StateDraft,
  { changes, moves, settled, calm, atMs }: Assign,
): boolean {
  let any = calm === true && draft.allowLeaders();
  for (const change of changes) any = changed(draft, change) || any;
  const { rebalance } = draft;
  const running = rebalance !== undefined && rebalance.durationMs === undefined;
  if (any && moves !== undefined && moves.length > 0) {
    any = true;
    draft.set({
      rebalance: Object.freeze({
        number: running ? rebalance.number : draft.number,
        startedMs: running ? rebalance.startedMs : atMs,
        moves: Object.freeze([...running ? rebalance.moves : [], ...moves]),
      }),
    });
  }
  const now = draft.rebalance;
  if (settled === true && now !== undefined && now.durationMs === undefined) {
    any = true;
    draft.set({
      rebalance: Object.freeze({ ...now, durationMs: Math.max(0, atMs - now.startedMs) }),
    });
  }
  return any;
}

function changed(draft: StateDraft, change: PartitionChange): boolean {
  const { partition, on, lead, next, lost, chosen, empty, silent, gone } = change;
  const before = draft.partitions[partition];
  if (before === undefined || before.number !== on) return false;
  if (change.load !== undefined) return beginLoad(draft, partition, change.load);
  const known = new Map([...before.synced, ...before.behind].map((one) => [one.member, one]));
  const replicas = (ids: readonly MemberId[]): readonly Replica[] =>
    ids.filter((id) => draft.member(id) !== undefined)
      .map((member) => known.get(member) ?? Object.freeze({ member, added: draft.number }));
  const synced = change.synced === undefined ? before.synced : replicas(change.synced);
  const behind = change.behind === undefined ? before.behind : replicas(change.behind);
  const { floor, leader } = before;
  const isFree = lost === true || chosen === true || gone === true;
  if (!isFree && !mayHold(before, synced)) return false;
  if (silent === true && synced.length < (floor ?? 1)) return false;
  // At level 1 any assignment lowers the minimum, also one that adds a replacement: all members must compute the same state.
  const shrinks = synced.length < before.synced.length ||
    !hasFeature(draft.before, "stableMinInSync");
  const isWanted = silent === undefined && !isFree;
  const attainable = Math.max(
    1,
    synced.length,
    shrinks || floor === undefined ? 0 : Math.min(draft.dataMemberCount, draft.minReplicas),
  );
  draft.setPartition(partition, {
    synced,
    behind,
    ...(leader !== undefined && !synced.some(({ member }) => member === leader.member) &&
      { leader: undefined }),
    ...(floor !== undefined && isWanted && { floor: Math.min(floor, attainable) }),
    ...(chosen === true && { doubt: undefined, chosen: draft.number, floor: 1 }),
    ...(empty === true && { stored: undefined, floor: undefined, chosen: undefined }),
    ...(empty === true && synced.length === 0 && { data: undefined, behind: [] }), // as if never assigned
    ...(next !== undefined && { next: next ?? undefined }),
    ...(lost === true && { lost: draft.number }),
  });
  if (lead !== undefined) draft.lead(partition, lead);
  return true;
}

/**
 * The leader must stay in sync. If the partition has data, the in-sync set may only shrink, and not
 * to zero.
 */
function mayHold(
  { synced: before, leader, data }: PartitionRecord,
  after: readonly Replica[],
): boolean {
  if (leader !== undefined && !after.some(({ member }) => member === leader.member)) return false;
  if (data === undefined) return true;
  if (before.length > 0 && after.length === 0) return false;
  return after.every((replica) => before.includes(replica));
}
