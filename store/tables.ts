/**
 * What the state of the cluster says of copies.
 *
 * @module
 */
import type { PartitionRecord, Replica, State } from "../coordination/core/state.ts";
import type { CopyId, Table } from "./core/change.ts";

/** The member and the number in `member#added`. */
export function partsOf(copy: CopyId): readonly [member: string, added: number] {
  const at = copy.lastIndexOf("#");
  return [copy.slice(0, at), Number(copy.slice(at + 1))];
}

/** Names a copy. */
export function copyId({ member, added }: Replica): CopyId {
  return `${member}#${added}`;
}

/** What stays of a cluster's id when it is founded anew. */
export function rootOf({ cluster }: State): string {
  return cluster.split(".", 1)[0]!;
}

/** What a partition's record says of a store. */
export function tableOf(
  { number, synced, behind, leader, floor = 1 }: PartitionRecord,
  isDown: (member: string) => boolean,
): Table | undefined {
  const own = synced.find(({ member }) => member === leader?.member);
  if (leader === undefined || own === undefined) return undefined;
  return {
    number,
    leader: copyId(own),
    reign: leader.token,
    synced: synced.map(copyId),
    behind: behind.map(copyId),
    down: [...synced, ...behind].filter(({ member }) => isDown(member)).map(copyId),
    floor,
  };
}
