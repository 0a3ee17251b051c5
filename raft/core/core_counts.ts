/**
 * The reason a pre-vote was rejected.
 *
 * - `leaderAlive`: this node is the leader, or had leader contact within the election timeout.
 * - `lease`: this node granted a lease, or may have before it started.
 * - `olderTerm`: the candidate's term is stale.
 * - `termTaken`: the term has a leader, or this node voted for another candidate.
 * - `olderLog`: the candidate's log is less up to date.
 */
export type PreVoteRefusal = "leaderAlive" | "lease" | "olderTerm" | "termTaken" | "olderLog";

/** Counters since the core was created. */
export interface RaftCoreCounts {
  /** Step-downs after an election timeout without quorum contact. */
  readonly quorumsLost: number;
  /** Rejected pre-votes, by reason. */
  readonly preVotesRefused: Readonly<Record<PreVoteRefusal, number>>;
}

/** The mutable counters. */
export class CoreCounts implements RaftCoreCounts {
  quorumsLost = 0;
  readonly preVotesRefused: Record<PreVoteRefusal, number> = {
    leaderAlive: 0,
    lease: 0,
    olderTerm: 0,
    termTaken: 0,
    olderLog: 0,
  };

  /** A frozen copy. */
  get copy(): RaftCoreCounts {
    return Object.freeze({
      quorumsLost: this.quorumsLost,
      preVotesRefused: Object.freeze({ ...this.preVotesRefused }),
    });
  }
}
