import type { MemberId } from "../core/state.ts";

/**
 * The name of a member in the Raft group: `name~life.2-91c0` in the second founding of a cluster. Who comes from an earlier one is given up there under
 * its old name.
 */
export function raftId(member: MemberId, cluster: string): string {
  return member + cluster.slice(cluster.lastIndexOf("."));
}

/** The member behind it. */
export function memberOfRaftId(id: string): MemberId {
  return id.slice(0, id.lastIndexOf("."));
}
