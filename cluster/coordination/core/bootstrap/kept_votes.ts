/**
 * The Raft configuration as it concerns a member that shuts down. One that will return with its disk
 * keeps its vote, so that a restart never leaves the cluster with a single voter.
 *
 * @module
 */
import { type MemberId, memberOf, type MemberRecord, type State } from "../state.ts";

/** A member's view of its Raft group. */
export interface VoterView {
  readonly voters: readonly MemberId[];
  readonly isJoint: boolean;
  /** Whether earlier voters may still be needed for a majority. */
  readonly isChanging: boolean;
  readonly isLeader: boolean;
}

/** The facts about the voters that a shutdown and health depend on. */
export interface VoteOutlook {
  /** Whether the member has yet to hand off its vote or Raft's leadership. */
  readonly awaitsHandoff: boolean;
  /** Whether it votes, and the voters that stay are no majority. */
  readonly isNeeded: boolean;
  /** Whether voters have closed, and too few are live to commit anything. */
  readonly hasClosedMajority: boolean;
  /** The voters beyond a majority that are live, can store entries and reach their peers; 0 or less if there are none. */
  readonly spareVoters: number;
}

/** Whether a member has closed and will return with its log. */
export function hasClosed(record: MemberRecord | undefined): boolean {
  return record?.keepsVote === true && record.session === undefined;
}

/**
 * Whether a closing member's vote is worth keeping. An even count tolerates no more failures than
 * the odd one below, and a voter that is gone never returns.
 */
export function mayKeepVotes(voters: readonly { readonly gone: boolean }[]): boolean {
  return voters.length % 2 === 1 && !voters.some(({ gone }) => gone);
}

/** It must agree with `nextVoterChange`, or a shutdown waits for a change that never comes. */
export function voteOutlook(
  state: State,
  member: MemberId,
  { voters, isJoint, isChanging, isLeader }: VoterView,
): VoteOutlook {
  const records = voters.map((id) => memberOf(state, id));
  const isMajority = (some: readonly unknown[]): boolean => 2 * some.length > voters.length;
  const staying = state.members.filter(({ id, session, leaving }) =>
    id !== member && session !== undefined && leaving === undefined
  );
  const stayingVoters = staying.filter(({ id }) => voters.includes(id));
  const hasVote = voters.includes(member);
  const keepsVote = memberOf(state, member)?.keepsVote === true &&
    stayingVoters.length === staying.length &&
    mayKeepVotes(records.map((record) => ({ gone: record === undefined })));
  const working = records.filter((record) =>
    record?.session && record.disk !== "fails" && record.quarantine?.cause !== "link"
  );
  return {
    spareVoters: isChanging ? 0 : working.length - Math.floor(voters.length / 2) - 1,
    awaitsHandoff: hasVote && (!keepsVote || isJoint || isLeader),
    isNeeded: hasVote && !isMajority(stayingVoters),
    hasClosedMajority: records.some(hasClosed) &&
      !isMajority(records.filter((record) => record?.session !== undefined)),
  };
}
