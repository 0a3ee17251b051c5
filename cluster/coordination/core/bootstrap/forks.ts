/**
 * Decides between two histories of one Raft cluster, of which one has continued from an older disk.
 *
 * A controller that has restarted or lost its lease skips to the version of the wall clock, and
 * records that gap. No version of its own history lies inside a gap, so a peer that knows such a
 * version has commits that the cluster has forgotten.
 *
 * @module
 */
import { incarnationOf, type MemberId, nameOf, type State, type VersionGap } from "../state.ts";
import type { ClusterSummary } from "./hello.ts";

/** What a hello says about the sender's applied state. */
export interface History {
  readonly version: number;
  readonly gaps: readonly VersionGap[];
  /** The live members with their sessions. Without a gap, nothing depends on them, so there are none. */
  readonly sessions: readonly (readonly [member: MemberId, session: number])[];
}

/** One member's side of a comparison. */
export interface Side extends Pick<ClusterSummary, "voters" | "outgoing"> {
  readonly member: MemberId;
  readonly history: History;
}

/** The outcome for the local member. */
export interface Fork {
  /** Whether its history is the one that has forgotten commits. */
  readonly hasForgotten: boolean;
  readonly wins: boolean;
  /**
   * The history that has stood still since its voters continued without it, if one has. That restore
   * gave up its commits, so it must not displace the later ones.
   */
  readonly abandoned?: "own" | "other";
}

/** A follower applies a commit at most this many versions before the controller does. */
const MAX_LEAD = 1_024;

export function historyOf({ version, gaps = [], members }: State): History {
  const live = gaps.length === 0 ? [] : members.filter(({ session }) => session !== undefined);
  return { version, gaps, sessions: live.map(({ id, session }) => [id, session!.number]) };
}

/** Whether a member's version shows that it does not share the controller's history. */
export function isForeignVersion({ version, gaps = [] }: State, other: number): boolean {
  return other > version + MAX_LEAD || gaps.some((gap) => isInside(gap, other));
}

/**
 * The history that remembers wins, unless it can no longer form a majority without voters that
 * follow the other. Both sides reach the same result.
 *
 * @returns `undefined` if neither history contradicts the other.
 */
export function judgeFork(own: Side, other: Side): Fork | undefined {
  const [ownGap, otherGap] = [forgetfulGap(own, other), forgetfulGap(other, own)];
  if (ownGap === undefined && otherGap === undefined) return undefined;
  const [after] = (ownGap?.[0] ?? Infinity) < (otherGap?.[0] ?? Infinity) ? ownGap! : otherGap!;
  const [ownFork, otherFork] = [own, other].map(({ history }) =>
    history.gaps.find((gap) => gap[0] === after)
  );
  // Two histories that left the same version can still differ in voters, whose changes have none.
  const hasForgotten = ownFork && otherFork
    ? (other.voters.length - own.voters.length || ownFork[1] - otherFork[1]) > 0
    : ownFork !== undefined;
  const prevails = hasForgotten ? blocks(own, ownFork!, other) : blocks(other, otherFork!, own);
  const isAbandoned = prevails && (ownGap === undefined || otherGap === undefined);
  const abandoned = hasForgotten ? "other" : "own";
  return { hasForgotten, wins: hasForgotten === prevails, ...(isAbandoned && { abandoned }) };
}

/** The first gap of one side that hides a version which the other has reached. */
function forgetfulGap({ history }: Side, { history: other }: Side): VersionGap | undefined {
  const reached = [other.version, ...other.gaps.flat()];
  return history.gaps.find((gap) => reached.some((version) => isInside(gap, version)));
}

function isInside([after, next]: VersionGap, version: number): boolean {
  return after < version && version < next;
}

/** Whether the forgetful side has so many of the other's voters that the rest are no majority. */
function blocks(forgetful: Side, [, forkVersion]: VersionGap, other: Side): boolean {
  const ownVoters = forgetful.voters.map(([id]) => id);
  const followers = new Set([
    forgetful.member,
    ...forgetful.history.sessions.flatMap(([id, session]) => session > forkVersion ? id : []),
  ]);
  return [other.voters, other.outgoing ?? []].some((group) => {
    const voters = group.map(([id]) => id);
    // A majority of its own voters has committed the gap, also if they have no sessions yet. One
    // that has a later incarnation by now can no longer vote for the other history either.
    const committers = Math.floor(ownVoters.length / 2) + 1 -
      ownVoters.filter((id) => !voters.some((voter) => isOrSucceeds(id, voter))).length;
    const taken = Math.max(committers, voters.filter((id) => followers.has(id)).length);
    return voters.length > 0 && voters.length - taken <= voters.length / 2;
  });
}

function isOrSucceeds(id: MemberId, earlier: MemberId): boolean {
  return nameOf(id) === nameOf(earlier) && incarnationOf(id) >= incarnationOf(earlier);
}
