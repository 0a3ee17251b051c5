/**
 * The cluster's margin: the number of members that can fail at once, whichever they are.
 *
 * @module
 */
import type { MemberRecord, State } from "../state.ts";

/** What the margin depends on beside the state. */
export interface Quorum {
  /** The live voters beyond a majority. Absent where the members do not vote. */
  readonly spareVoters?: number | undefined;
  /** Whether writes wait for `minReplicas`, which they do not with `gossip()`. */
  readonly hasMinReplicas: boolean;
}

/**
 * The most members whose failure leaves a majority of the voters, an in-sync replica of each
 * partition, and enough members to hold `minReplicas`. An empty partition counts like one with data.
 */
export function failureTolerance(state: State, { spareVoters, hasMinReplicas }: Quorum): number {
  const live = state.members.filter(({ session }) => session !== undefined);
  const ids = new Set(live.map(({ id }) => id));
  const holders = live.filter(isHolder).length;
  const minReplicas = hasMinReplicas ? Math.max(1, ...live.map((one) => one.minReplicas)) : 1;
  let tolerance = Math.min(spareVoters ?? Infinity, holders - minReplicas);
  // Plain loops: this runs for every commit, and methods of frozen arrays are slow.
  for (let id = 0; id < state.partitions.length && tolerance > 0; id++) {
    const { inSync } = state.partitions[id]!;
    let replicas = 0;
    for (let at = 0; at < inSync.length; at++) if (ids.has(inSync[at]!.member)) replicas++;
    tolerance = Math.min(tolerance, replicas - 1);
  }
  return Math.max(0, tolerance);
}

function isHolder({ weight, disk }: MemberRecord): boolean {
  return weight > 0 && disk !== "fails";
}
