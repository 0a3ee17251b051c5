/**
 * The topology protocol for clients: a full view, then deltas.
 *
 * @module
 */
import type { ClusterView, Member, Partition } from "../../coordination/view.ts";

/** The longest interval between messages on a stream. */
export const HEARTBEAT_MS = 2_000;

/** A partition, with members by their names. */
export interface NamedPartition {
  readonly id: number;
  readonly leader: string | undefined;
  readonly replicas: readonly string[];
  readonly adding: string | undefined;
}

/** The delta between two views. */
export interface ViewChange {
  readonly epoch: number;
  readonly partition_count: number;
  /** New and changed members. */
  readonly members: readonly Omit<Member, "self">[];
  /** The names of removed members. */
  readonly removed: readonly string[];
  /** Changed partitions. */
  readonly partitions: readonly NamedPartition[];
}

/** One message. */
export interface TopologyMessage extends ViewChange {
  readonly cluster: string;
  readonly hash: string;
  /** Whether this is a full view rather than a delta. */
  readonly whole: boolean;
  /** Whether epochs of different members can be compared: not with `gossip()`. */
  readonly agreed: boolean;
  /** Whether the member's view is current. If not, clients try another member. */
  readonly current: boolean;
}

/** Names in the place of members. */
export function named({ id, leader, replicas, adding }: Partition): NamedPartition {
  return {
    id,
    leader: leader?.name,
    replicas: replicas.map(({ name }) => name),
    adding: adding?.name,
  };
}

/** Computes a delta. Views of one member share the objects that did not change. */
export function changeBetween(before: ClusterView | undefined, after: ClusterView): ViewChange {
  const known = new Set(before?.members);
  const names = new Set(after.members.map(({ name }) => name));
  const isSame = (old: Partition | undefined, now: Partition) =>
    old === now || old !== undefined && JSON.stringify(named(old)) === JSON.stringify(named(now));
  return {
    epoch: after.version,
    partition_count: after.partitions.length,
    members: after.members.filter((one) => !known.has(one)).map(({ self: _, ...rest }) => rest),
    removed: [...known].map(({ name }) => name).filter((name) => !names.has(name)),
    partitions: after.partitions.filter((one) => !isSame(before?.partitions[one.id], one)).map(
      named,
    ),
  };
}
