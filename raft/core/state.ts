import { assert } from "../../kit/pure/assert.ts";
import type { ConfigHistory, IndexedConfig } from "./group/config_change.ts";
import type { Role } from "./contract.ts";
import type { CoreCounts } from "./core_counts.ts";
import type { Entry, HardState, Index, NodeId, SnapshotMeta, Term } from "./entry.ts";
import type { RaftLog } from "./log.ts";
import type { Prng, RaftSettings } from "./options.ts";
import type { Outbox } from "./outbox.ts";
import type { PendingReads } from "./pending_reads.ts";
import type { Tracker } from "./group/tracker.ts";

/** A page of entries that the state machine is applying. */
export interface ApplyingPage {
  readonly last: Index;
  /** Data bytes, plus 16 per entry. */
  readonly bytes: number;
  readonly commandBytes: number;
}

/**
 * A leadership transfer. It blocks proposals, and outlasts the step-down until a leader is known.
 */
export interface Transfer {
  readonly to: NodeId;
  readonly deadline: number;
  /** Whether TimeoutNow was sent. */
  timeoutNowSent: boolean;
}

/**
 * One node's protocol state. The protocol is a set of functions over it, in layers that import only
 * lower ones. From the bottom: `state.ts`; `reads.ts`, `role.ts` and `following.ts`; `leader/`
 * (`sending.ts`, `read_index.ts`, `committing.ts`, the rest); `election.ts`; `core.ts`.
 */
export interface RaftState {
  readonly id: NodeId;
  readonly settings: RaftSettings;
  readonly random: Prng;
  readonly log: RaftLog;
  readonly configs: ConfigHistory;
  readonly outbox: Outbox;
  readonly tracker: Tracker;
  readonly reads: PendingReads;
  readonly counts: CoreCounts;

  /** The time of the current step. */
  now: number;
  halted: boolean;

  term: Term;
  votedFor: NodeId | undefined;
  role: Role;
  leader: NodeId | undefined;
  commit: Index;

  /** The time of the last election timer reset. */
  electionSince: number;
  /** The timeout in [T, 2T), randomized on each role change and campaign. */
  electionAfterMs: number;
  /** The election timer does not expire before this, after `stepDown`. */
  noCampaignBefore: number;
  /** Nor does it expire before this, after `postponeElection`. */
  postponedUntil: number;
  /**
   * With lease reads, no vote is granted before this time: a lease may be outstanding, even from
   * before a restart.
   */
  noVoteBefore: number;
  votes: Map<NodeId, boolean>;
  /** The token of the in-flight write of the local vote, or 0. */
  candidacyToken: number;

  heartbeatAt: number;
  quorumCheckAt: number;
  /** Bytes of commands appended in this term and not yet applied. */
  uncommittedBytes: number;
  transfer: Transfer | undefined;

  /** The latest snapshot that the log continues from. */
  snapshot: SnapshotMeta | undefined;
  /** The snapshot being restored. */
  restoring: SnapshotMeta | undefined;
  applied: Index;
  /** The last index emitted in an `apply` effect. */
  applying: Index;
  pages: ApplyingPage[];
  applyingBytes: number;
  /** The entries after `applying` that could be applied: their last index, and their size. */
  backlog: { through: Index; bytes: number };

  /** The values last reported through effects. */
  reportedRole: Role;
  reportedTerm: Term;
  reportedLeader: NodeId | undefined;
  reportedConfig: IndexedConfig;
  reportedConfigCommitted: boolean;
}

export function hardState(s: RaftState): HardState {
  return { term: s.term, votedFor: s.votedFor, commit: s.commit };
}

/** Appends entries to the local log and to this step's write. */
export function appendToLog(s: RaftState, entries: readonly Entry[]): void {
  for (let i = 0; i < entries.length; i++) {
    const entry = entries[i]!;
    assert(entry.index === s.log.last + 1, "the log has no gaps");
    assert(entry.term >= s.log.lastTerm, "terms never decrease along the log");
    s.log.push(entry);
  }
  s.outbox.write(entries);
}

/** Stops the node permanently because its state is inconsistent. */
export function halt(s: RaftState, detail: string): void {
  s.halted = true;
  s.outbox.push({ type: "halt", detail });
}

/**
 * Whether the leader has committed in its term. Until then its commit index may be stale, so reads
 * and configuration changes are unsafe (§8).
 */
export function hasCommittedInTerm(s: RaftState): boolean {
  return s.log.term(s.commit) === s.term;
}
