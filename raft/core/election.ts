/**
 * Leader election and PreVote (§5.2, §5.4; thesis §9.6).
 *
 * @module
 */
import { assert } from "../../kit/pure/assert.ts";
import { isVoter } from "./group/config.ts";
import type { NodeId } from "./entry.ts";
import type { TimeoutNowMessage, VoteMessage, VoteReplyMessage } from "./message.ts";
import { maxTerm } from "./message_check.ts";
import { jointVote } from "./group/quorum.ts";
import { advanceCommit } from "./leader/committing.ts";
import { broadcastAppend } from "./leader/sending.ts";
import { becomeFollower, endTransfer, followLeader, resetElectionTimer } from "./role.ts";
import { appendToLog, type RaftState } from "./state.ts";

const noData = new Uint8Array(0);

/**
 * Whether this node may campaign: it must be a voter and not be restoring a snapshot. A removed
 * voter may campaign until it knows that its removal is committed (thesis §4.2.2), because it may
 * have the only copy of that entry, in which case no other node can win.
 */
export function isPromotable(s: RaftState): boolean {
  if (!canStartTerm(s)) return false;
  const { latest } = s.configs;
  if (isVoter(latest.config, s.id)) return true;
  return latest.index > s.commit && isVoter(s.configs.at(s.commit).config, s.id);
}

function canStartTerm(s: RaftState): boolean {
  // Peers reject terms above `maxTerm`.
  return s.restoring === undefined && s.term < maxTerm;
}

/** Whether a leader, possibly this node, is known to be alive (thesis §4.2.3). */
export function isInLease(s: RaftState): boolean {
  if (!s.settings.checkQuorum) return false;
  if (s.role === "leader") return s.now < s.quorumCheckAt;
  return s.leader !== undefined && s.now - s.electionSince < s.settings.electionTimeoutMs;
}

/** Starts an election, with a pre-vote if enabled. A no-op on the leader. */
export function campaign(s: RaftState): void {
  const isLearner = s.settings.learnersMayCampaign &&
    s.configs.latest.config.learners.includes(s.id);
  if (s.role === "leader" || !(isLearner ? canStartTerm(s) : isPromotable(s))) return;
  if (s.settings.preVote) preCampaign(s);
  else becomeCandidate(s, false);
}

function preCampaign(s: RaftState): void {
  s.role = "preCandidate";
  s.candidacyToken = 0;
  followLeader(s, undefined);
  resetElectionTimer(s);
  s.votes = new Map();
  requestVotes(s, true, false);
  // A pre-vote is not binding, so the local one needs no write.
  countVote(s, s.id, true);
}

/** Campaigns at the leader's request, bypassing PreVote and leases (thesis §3.10). */
export function receiveTimeoutNow(s: RaftState, m: TimeoutNowMessage): void {
  if (s.role === "leader" || !isPromotable(s)) return;
  if (s.leader !== undefined && s.leader !== m.from) {
    s.outbox.refuse("notLeader", `${m.from} does not lead term ${s.term}`);
    return;
  }
  becomeCandidate(s, true);
}

/** Starts a term as candidate. `transfer` tells voters to disregard leases. */
function becomeCandidate(s: RaftState, transfer: boolean): void {
  assert(s.role !== "leader", "a leader never campaigns");
  s.role = "candidate";
  s.term = nextTerm(s);
  s.votedFor = s.id;
  followLeader(s, undefined);
  resetElectionTimer(s);
  s.votes = new Map();
  // The local vote counts only once this step's write is durable.
  s.candidacyToken = s.log.token + 1;
  requestVotes(s, false, transfer);
}

function nextTerm(s: RaftState): number {
  return Math.max(s.term + 1, s.settings.minTerm);
}

function requestVotes(s: RaftState, preVote: boolean, transfer: boolean): void {
  const { voters, votersOutgoing } = s.configs.latest.config;
  const all = votersOutgoing.length === 0
    ? voters
    : [...new Set([...voters, ...votersOutgoing])].sort();
  for (const to of all) {
    if (to === s.id) continue;
    const message: VoteMessage = {
      type: "vote",
      from: s.id,
      to,
      term: preVote ? nextTerm(s) : s.term,
      lastIndex: s.log.last,
      lastTerm: s.log.lastTerm,
      preVote,
      transfer,
    };
    // Persist the candidacy first, or a crash could let this node lead the same term twice.
    if (preVote) s.outbox.send(message);
    else s.outbox.sendDurable(message);
  }
}

/** Counts the local vote if the acknowledged write contains it. */
export function candidacyDurable(s: RaftState, token: number): void {
  if (s.candidacyToken === 0 || s.candidacyToken > token || s.role !== "candidate") return;
  s.candidacyToken = 0;
  countVote(s, s.id, true);
}

/** Whether to ignore a vote request. Leadership transfers are never ignored. */
export function isVoteWithheld(s: RaftState, m: VoteMessage): boolean {
  if (m.transfer) return false;
  const { preVotesRefused } = s.counts;
  // A node in contact with a leader must not help depose it (thesis §4.2.3).
  if (m.term > s.term && isInLease(s)) {
    if (m.preVote) preVotesRefused.leaderAlive++;
    return true;
  }
  if (m.term < s.term || s.now >= s.noVoteBefore) return false;
  if (m.preVote) preVotesRefused.lease++;
  return true;
}

/** Responds to a vote request whose term has already been checked. */
export function receiveVoteRequest(s: RaftState, m: VoteMessage): void {
  // A pre-vote for a future term is not binding, so any up-to-date candidate may have it.
  const free = (m.preVote && m.term > s.term) || s.votedFor === m.from ||
    (s.votedFor === undefined && s.leader === undefined);
  const granted = free && s.log.isUpToDate(m.lastIndex, m.lastTerm);
  if (granted && !m.preVote) {
    s.votedFor = m.from;
    s.electionSince = s.now;
  }
  if (!granted && m.preVote) s.counts.preVotesRefused[free ? "olderLog" : "termTaken"]++;
  if (!granted && free) campaignSooner(s);
  if (granted && losesTie(s, m)) becomeFollower(s, s.term, undefined);
  s.outbox.sendDurable({
    type: "voteReply",
    from: s.id,
    to: m.from,
    term: granted ? m.term : s.term,
    preVote: m.preVote,
    granted,
  });
}

/** Two pre-candidates that grant each other a pre-vote would both vote for themselves. */
function losesTie(s: RaftState, m: VoteMessage): boolean {
  if (!s.settings.breaksTies || !m.preVote || s.role !== "preCandidate") return false;
  return m.from < s.id || m.lastIndex !== s.log.last || m.lastTerm !== s.log.lastTerm;
}

/**
 * Shortens the election timeout after rejecting a candidate with a stale log: that node has also
 * lost the leader, and this one is more likely to win. Applies only after the minimum timeout. The
 * node campaigns immediately in a group of three, and otherwise within one heartbeat interval per
 * competing voter.
 */
function campaignSooner(s: RaftState): void {
  const elapsedMs = s.now - s.electionSince;
  if (s.role !== "follower" || elapsedMs < s.settings.electionTimeoutMs) return;
  // Excludes the lost leader, the candidate and this node.
  const others = Math.max(0, s.configs.latest.config.voters.length - 3);
  const slotMs = Math.min(s.settings.heartbeatMs, s.settings.maxCampaignSlotMs);
  const afterMs = elapsedMs + s.random() * others * slotMs;
  s.electionAfterMs = Math.min(s.electionAfterMs, afterMs);
}

/**
 * Counts a response to the current campaign and ignores stale ones. Pre-votes carry no round
 * number, so an earlier grant for the same term also counts. Each such grant costs at most one
 * failed candidacy, since only real votes elect a leader.
 */
export function receiveVoteReply(s: RaftState, m: VoteReplyMessage): void {
  if (m.preVote) {
    if (s.role !== "preCandidate" || (m.granted && m.term !== nextTerm(s))) return;
  } else if (s.role !== "candidate") return;
  if (!isVoter(s.configs.latest.config, m.from)) return;
  countVote(s, m.from, m.granted);
}

function countVote(s: RaftState, from: NodeId, granted: boolean): void {
  if (!s.votes.has(from)) s.votes.set(from, granted);
  const { voters, votersOutgoing } = s.configs.latest.config;
  const result = jointVote(voters, votersOutgoing, s.votes);
  if (result === "won") {
    if (s.role === "preCandidate") becomeCandidate(s, false);
    else becomeLeader(s);
  } else if (result === "lost") becomeFollower(s, s.term, undefined);
}

function becomeLeader(s: RaftState): void {
  assert(s.role === "candidate", "only a candidate becomes leader");
  assert(s.log.lastTerm < s.term, "a new leader has no entry of its term");
  s.role = "leader";
  s.candidacyToken = 0;
  followLeader(s, s.id);
  resetElectionTimer(s);
  s.uncommittedBytes = 0;
  if (s.transfer !== undefined) endTransfer(s, false, "steppedDown");
  s.heartbeatAt = s.now + s.settings.heartbeatMs;
  s.quorumCheckAt = s.now + s.settings.electionTimeoutMs;
  s.tracker.begin(s.configs.latest.config, s.log.last + 1, s.now);
  s.reads.lease.beginTerm(s.reads.round);
  const self = s.tracker.of(s.id);
  if (self !== undefined) {
    self.becomeReplicate();
    self.match = s.log.durable;
    self.next = s.log.last + 1;
    // The leader is always in contact with itself.
    self.ackedRound = Infinity;
    self.contactAt = Infinity;
  }
  // A no-op in the new term commits the entries of earlier terms (§8).
  appendToLog(s, [{ index: s.log.last + 1, term: s.term, kind: "noop", data: noData }]);
  broadcastAppend(s);
  advanceCommit(s);
}
