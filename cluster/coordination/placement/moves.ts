import type { PartitionId } from "./partition_id.ts";

/** A replica transfer to a member. */
export interface Move {
  readonly partition: PartitionId;
  /** The member that it replaces, or `undefined` if the partition was under-replicated. */
  readonly from: string | undefined;
  readonly to: string;
  /** Live in-sync replicas, leader first. Empty if there is nothing to transfer. */
  readonly sources: readonly string[];
}

/** Concurrency limits of transfers. */
export interface MoveLimits {
  /** Maximum transfers from one member, and to one member. @default {2} */
  readonly perMember?: number;
}

/**
 * Selects the moves that may start now, in order, within the per-member limit and one per
 * partition. The first source counts as the sender.
 *
 * @param waiting Moves that have not started.
 * @param running Moves in progress.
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
