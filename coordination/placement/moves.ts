import type { PartitionId } from "./partition_id.ts";

/** A copy that goes to a member. */
export interface Move {
  readonly partition: PartitionId;
  /** Whose place it takes; `undefined`: there were too few copies. */
  readonly from: string | undefined;
  readonly to: string;
  /** Who lives and holds a whole copy, the leader first. Empty: there is nothing to copy. */
  readonly sources: readonly string[];
}

/** What limits the copies that run at once. */
export interface MoveLimits {
  /** Most copies from one member, and to one member. @default {2} */
  readonly perMember?: number;
}

/**
 * Tells which copies may begin now: as many as there can be, in the order given, with at most so many at once from and to a member, and one
 * for each partition. The first source is taken for the one that sends.
 *
 * @param waiting What has not begun.
 * @param running What has begun and is not over.
 */
export function nextMoves(
  waiting: Iterable<Move>,
  running: Iterable<Move>,
  { perMember = 2 }: MoveLimits = {},
): readonly Move[] {
  const partitions = new Set<PartitionId>();
  const sending = new Map<string | undefined, number>();
  const receiving = new Map<string, number>();
  const begin = ({ partition, to, sources: [from] }: Move) => {
    partitions.add(partition);
    receiving.set(to, (receiving.get(to) ?? 0) + 1);
    if (from !== undefined) sending.set(from, (sending.get(from) ?? 0) + 1);
  };
  const canBegin = ({ partition, to, sources: [from] }: Move) =>
    !partitions.has(partition) && (receiving.get(to) ?? 0) < perMember &&
    (sending.get(from) ?? 0) < perMember;
  for (const move of running) begin(move);
  const next: Move[] = [];
  for (const move of waiting) {
    if (!canBegin(move)) continue;
    begin(move);
    next.push(move);
  }
  return Object.freeze(next);
}
