/**
 * Chooses 1, 3 or 5 Raft voters, spread over zones. Established members keep a majority of the votes
 * where there are enough of them. All other members are learners.
 *
 * @module
 */
import { mayKeepVotes } from "./kept_votes.ts";

/** A member of the Raft group, as its leader sees it. */
export interface RaftPeer {
  readonly id: string;
  readonly votes: boolean;
  /** Whether it is live and not leaving. */
  readonly stays: boolean;
  /** Whether its log has nearly caught up. */
  readonly ready: boolean;
  /** Whether it is shutting down, or has shut down. */
  readonly leaving: boolean;
  /** Whether it is leaving, but will return with its log. */
  readonly keepsVote: boolean;
  /** Whether it was evicted or replaced by a new incarnation. */
  readonly gone: boolean;
  readonly zone: string | undefined;
  readonly onProbation: boolean;
}

/** One atomic configuration change. */
export interface VoterChange {
  readonly promote: readonly string[];
  /** Voters that become learners, or are removed if they are `gone`. */
  readonly demote: readonly string[];
  /** Learners that are removed from the group. */
  readonly remove: readonly string[];
}

const MAX_VOTERS = 5;

/**
 * The voter count for a cluster size. An even count tolerates no more failures than the odd one
 * below.
 */
function oddUpTo(members: number): number {
  return Math.min(MAX_VOTERS, members - 1 + members % 2);
}

/**
 * The next configuration change, if any. A voter that is down is replaced only by a member that has
 * caught up, since a network partition must not shrink the group.
 *
 * @param leader Never demoted: it transfers leadership first.
 */
export function nextVoterChange(
  raftPeers: readonly RaftPeer[],
  leader: string,
): VoterChange | undefined {
  return removeDeparting(raftPeers, leader) ?? addVoters(raftPeers) ?? shrinkVoters(raftPeers) ??
    preferEstablished(raftPeers, leader) ?? spreadOverZones(raftPeers, leader);
}

/** Removes departed learners, and demotes voters that are leaving, unless they keep their votes. */
function removeDeparting(raftPeers: readonly RaftPeer[], leader: string): VoterChange | undefined {
  const voters = raftPeers.filter(({ votes }) => votes);
  const idle = raftPeers.filter(({ votes, gone }) => gone && !votes).map(({ id }) => id);
  if (idle.length > 0) return { promote: [], demote: [], remove: idle };
  const spare = spares(raftPeers)[0];
  const staying = raftPeers.filter(({ stays }) => stays);
  const leavers = voters.filter(({ leaving }) => leaving)
    .sort((a, b) => +(a.id === leader) - +(b.id === leader) || +a.keepsVote - +b.keepsVote);
  const [leaver] = leavers;
  if (leaver === undefined || staying.length === 0) return undefined;
  if (leaver.id === leader && voters.length > 1) return undefined; // it transfers leadership first
  if (spare !== undefined) {
    return {
      promote: [spare.id],
      demote: leaver.id === leader ? [] : [leaver.id],
      remove: [],
    };
  }
  if (leaver.id === leader || staying.some(({ votes }) => !votes)) return undefined; // a learner is catching up
  if (leaver.keepsVote && mayKeepVotes(voters)) return undefined;
  const living = staying.toSorted((a, b) => +(b.id === leader) - +(a.id === leader));
  // The voters that stay must be a majority of the new ones.
  const returning = leavers.filter(({ keepsVote }) => keepsVote).slice(0, living.length - 1);
  const able = [...living, ...returning];
  const kept = new Set(able.slice(0, oddUpTo(able.length)));
  return {
    promote: [],
    demote: voters.filter((peer) => !kept.has(peer)).map(({ id }) => id),
    remove: [],
  };
}

/** Adds voters as the cluster grows, and replaces voters that are down. */
function addVoters(raftPeers: readonly RaftPeer[]): VoterChange | undefined {
  const voters = raftPeers.filter(({ votes }) => votes);
  const spare = spares(raftPeers);
  const dead = voters.filter(({ stays, gone }) => gone || !stays);
  const able = voters.length - dead.length + spare.length;
  const more = oddUpTo(able + dead.length) - voters.length;
  if (more > 0 && spare.length >= more) {
    return { promote: spare.slice(0, more).map(({ id }) => id), demote: [], remove: [] };
  }
  const first = dead.find(({ gone }) => gone) ?? dead[0];
  if (first === undefined || spare.length === 0) return undefined;
  return { promote: [spare[0]!.id], demote: [first.id], remove: [] };
}

/** Shrinks five voters to three when two have departed, since a quorum would need all three. */
function shrinkVoters(raftPeers: readonly RaftPeer[]): VoterChange | undefined {
  const lost = raftPeers.filter(({ votes, gone }) => votes && gone).map(({ id }) => id);
  if (lost.length !== 2 || raftPeers.length !== MAX_VOTERS) return undefined;
  return raftPeers.every(({ votes }) => votes)
    ? { promote: [], demote: lost, remove: [] }
    : undefined;
}

/** The established voters' lead over those on probation. */
function establishedLead(raftPeers: readonly RaftPeer[]): number {
  return raftPeers.filter(({ votes }) => votes)
    .reduce((lead, { onProbation }) => lead + (onProbation ? -1 : 1), 0);
}

/** Moves a vote to an established member while a crash of all new members would cost the majority. */
function preferEstablished(
  raftPeers: readonly RaftPeer[],
  leader: string,
): VoterChange | undefined {
  if (establishedLead(raftPeers) > 0) return undefined;
  const counts = votesByZone(raftPeers);
  const spare = spares(raftPeers).find(({ onProbation }) => !onProbation);
  const [voter] = raftPeers.filter(({ id, votes, onProbation }) =>
    votes && onProbation && id !== leader
  )
    .sort((a, b) => counts(b) - counts(a));
  return spare && voter && { promote: [spare.id], demote: [voter.id], remove: [] };
}

/** Moves a vote to a zone that has at least two fewer. */
function spreadOverZones(raftPeers: readonly RaftPeer[], leader: string): VoterChange | undefined {
  const counts = votesByZone(raftPeers);
  const spare = spares(raftPeers)[0];
  if (spare === undefined) return undefined;
  const keepsEstablished = spare.onProbation && establishedLead(raftPeers) <= 2;
  const crowded = raftPeers.filter(({ votes, id }) => votes && id !== leader)
    .filter(({ onProbation }) => onProbation || !keepsEstablished)
    .find((peer) => counts(peer) - counts(spare) >= 2);
  return crowded && { promote: [spare.id], demote: [crowded.id], remove: [] };
}

/** Learners that can be promoted, first by the voters in their zones, then the established ones. */
function spares(raftPeers: readonly RaftPeer[]): readonly RaftPeer[] {
  const counts = votesByZone(raftPeers);
  return raftPeers.filter(({ votes, stays, ready, gone }) => !votes && stays && ready && !gone)
    .sort((a, b) => counts(a) - counts(b) || +a.onProbation - +b.onProbation);
}

/** Counts the voters in a peer's zone. A member without a zone is its own zone. */
function votesByZone(raftPeers: readonly RaftPeer[]): (peer: RaftPeer) => number {
  const counts = new Map<string, number>();
  for (const { zone, votes, gone } of raftPeers) {
    if (zone !== undefined && votes && !gone) counts.set(zone, (counts.get(zone) ?? 0) + 1);
  }
  return ({ zone, votes }) => zone === undefined ? Number(votes) : counts.get(zone) ?? 0;
}
