import type { MemberId } from "../core/state.ts";

/**
 * A member's Raft id, such as `name~incarnation.2-91c0` after the first re-bootstrap. The suffix is
 * needed because recovery retires the earlier ids.
 */
export function raftId(member: MemberId, cluster: string): string {
  return member + cluster.slice(cluster.lastIndexOf("."));
}

/** The member id within a Raft id. */
export function memberOfRaftId(id: string): MemberId {
  return id.slice(0, id.lastIndexOf("."));
}
