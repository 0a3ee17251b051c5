import type { RaftEffect, RaftInput, Role } from "../../../raft/core/contract.ts";
import { isVoter } from "../../../raft/core/group/config.ts";
import type { Index, NodeId, Term } from "../../../raft/core/entry.ts";
import type { Persist } from "../../../raft/log_store.ts";
import type { Message } from "../../../raft/core/message.ts";
import type { RaftStatus } from "../../../raft/core/status.ts";
import type { RaftSettings } from "../../../raft/core/options.ts";
import { ViolationError } from "../../violation.ts";
import type { Ledger } from "./ledger.ts";
import type { LogModel } from "./process/log_model.ts";
import { isQuorum } from "./overlap.ts";

/** Size of the largest entry in a run, in bytes. An append may always carry one entry. */
const ONE_ENTRY = 1000;

/** One incarnation of a node, as seen by the invariants. */
export interface ObservedProcess {
  readonly id: NodeId;
  /** The node's name and incarnation number. */
  readonly incarnation: string;
  /** The log including all issued writes. */
  readonly issued: LogModel;
  /** The durable part of the log. */
  readonly durable: LogModel;
  readonly settings: RaftSettings;
  readonly status: RaftStatus;
  /** The state after the previous step. */
  lastStep: StepState;
}

/** The state that is compared between consecutive steps. */
export interface StepState {
  readonly role: Role;
  readonly term: Term;
  readonly commit: Index;
  readonly applied: Index;
}

/** Raft's safety invariants (Raft paper, Figure 3), checked on the node that just took a step. */
export class Rules {
  readonly #ledger: Ledger;
  /** Returns a node's durable log, even if the node is down. */
  readonly #durableOf: (id: NodeId) => LogModel | undefined;

  constructor(ledger: Ledger, durableOf: (id: NodeId) => LogModel | undefined) {
    this.#ledger = ledger;
    this.#durableOf = durableOf;
  }

  /**
   * Checks a write before it is issued: Leader Append-Only, Log Matching, no truncation of
   * committed entries, and at most one uncommitted configuration change.
   */
  checkWrite(process: ObservedProcess, effect: Persist): void {
    const { issued, lastStep, status, id } = process;
    const remainsLeader = lastStep.role === "leader" && status.role === "leader" &&
      lastStep.term === status.term;
    if (remainsLeader && (effect.truncateFrom !== undefined || effect.resetLog)) {
      throw new ViolationError("leader-append-only", `${id} truncates its log as leader`);
    }
    const { entries, truncateFrom, resetLog, snapshot } = effect;
    if (truncateFrom !== undefined && truncateFrom <= lastStep.commit) {
      throw new ViolationError(
        "commit-kept",
        `${id} truncates from ${truncateFrom}, but ${lastStep.commit} is committed`,
      );
    }
    const first = entries[0];
    if (first === undefined) return;
    let prevTerm = resetLog && snapshot !== undefined && snapshot.index === first.index - 1
      ? snapshot.term
      : issued.term(first.index - 1) ?? 0;
    let configs = 0;
    for (const entry of entries) {
      this.#ledger.writes(id, entry, prevTerm);
      if (entry.term < prevTerm) {
        throw new ViolationError("terms-grow", `${id} writes term ${entry.term} after ${prevTerm}`);
      }
      prevTerm = entry.term;
      if (entry.kind === "config") configs++;
    }
    if (configs > 0 && remainsLeader) {
      for (let index = status.commitIndex + 1; index < first.index; index++) {
        if (issued.entry(index)?.kind === "config") configs++;
      }
      if (configs > 1) {
        throw new ViolationError(
          "one-config-at-a-time",
          `${id} has ${configs} uncommitted configuration changes`,
        );
      }
    }
  }

  /**
   * Checks that a node votes once per term, and sends votes and acknowledgements only when they are
   * durable. `claimed` is the term of the acknowledged entry, if it is still in the log.
   */
  checkSend({ id, durable }: ObservedProcess, m: Message, claimed: Term | undefined): void {
    const { term, votedFor } = durable.hard;
    const unsafe = (claim: string): never => {
      throw new ViolationError(
        "durable-before-sent",
        `${id} sends ${claim} to ${m.to} in term ${m.term} before it is durable`,
      );
    };
    if (m.type === "vote" && !m.preVote) {
      this.#ledger.votes(id, m.term, id);
      if (term < m.term || (term === m.term && votedFor !== id)) unsafe("a vote request");
    } else if (m.type === "voteReply" && !m.preVote && m.granted) {
      this.#ledger.votes(id, m.term, m.to);
      if (term < m.term || (term === m.term && votedFor !== m.to)) unsafe("a vote");
    } else if (m.type === "appendReply") {
      if (term < m.term) unsafe("an append response");
      if (m.rejected || m.index === 0) return;
      if (claimed !== undefined && !durable.holds(m.index, claimed)) {
        unsafe(`an acknowledgement of entry ${m.index}`);
      }
    }
  }

  /** Checks, before a write becomes durable, that it neither lowers the term nor changes a vote. */
  durable({ id, durable }: ObservedProcess, { hardState }: Persist): void {
    if (hardState === undefined) return;
    const { term, votedFor } = durable.hard;
    if (hardState.term < term) {
      throw new ViolationError("term-grows", `${id} goes from term ${term} to ${hardState.term}`);
    }
    if (hardState.term === term && votedFor !== undefined && hardState.votedFor !== votedFor) {
      throw new ViolationError(
        "one-vote",
        `${id} replaces its vote for ${votedFor} in term ${term}`,
      );
    }
  }

  /** Checks that no node halts, and Election Safety and Leader Completeness for a new leader. */
  checkEffect({ id, incarnation, issued, status }: ObservedProcess, effect: RaftEffect): void {
    if (effect.type === "halt") throw new ViolationError("no-halt", `${id}: ${effect.detail}`);
    if (effect.type === "refused" && effect.reason === "twoLeaders") {
      throw new ViolationError("election-safety", `${id}: ${effect.detail}`);
    }
    if (effect.type !== "role" || effect.role !== "leader") return;
    this.#ledger.leads(effect.term, incarnation);
    const voted = (node: NodeId): boolean =>
      node === id || this.#ledger.voted(node, effect.term, id);
    if (!isQuorum(status.config, voted)) {
      throw new ViolationError(
        "elected-by-quorum",
        `${id} leads term ${effect.term} without the votes of a quorum`,
      );
    }
    // A leader whose election completes late need not have entries committed in later terms.
    const commit = this.#ledger.committedBefore(effect.term);
    if (commit > 0 && !issued.holds(commit, this.#ledger.committedTerm(commit))) {
      throw new ViolationError(
        "leader-completeness",
        `${id} leads term ${effect.term} without ${commit}, which is committed`,
      );
    }
  }

  /**
   * Checks index ordering, the commit rules, follower progress and resource bounds after a step.
   */
  stepped(process: ObservedProcess, input: RaftInput): void {
    const { status, lastStep, issued } = process;
    const { id, term, commitIndex, appliedIndex, lastIndex, durableIndex } = status;
    const broken = (what: string): never => {
      throw new ViolationError("indices-in-order", `${id}: ${what}`);
    };
    if (term < lastStep.term) broken(`term ${term} after ${lastStep.term}`);
    if (commitIndex < lastStep.commit) broken(`commit ${commitIndex} after ${lastStep.commit}`);
    if (appliedIndex < lastStep.applied) {
      broken(`applied ${appliedIndex} after ${lastStep.applied}`);
    }
    if (commitIndex > lastIndex) broken(`commit ${commitIndex} of ${lastIndex}`);
    if (appliedIndex > commitIndex) broken(`applied ${appliedIndex}, commit ${commitIndex}`);
    if (lastIndex !== issued.last) broken(`last ${lastIndex}, written ${issued.last}`);
    if (durableIndex > Math.max(process.durable.last, status.snapshotIndex)) {
      broken(`durable ${durableIndex}, on the disk ${process.durable.last}`);
    }
    if (input.type === "message" && input.message.type === "append") {
      const { prevIndex, entries, commit } = input.message;
      const compared = Math.min(commit, prevIndex + entries.length);
      if (commitIndex > Math.max(lastStep.commit, compared)) {
        throw new ViolationError(
          "commits-compared",
          `${id} commits ${commitIndex} on an append that verifies only ${
            prevIndex + entries.length
          }`,
        );
      }
    }
    const { snapshot } = process.durable;
    if (appliedIndex > Math.max(process.durable.last, snapshot?.index ?? 0)) {
      broken(`applied ${appliedIndex}, on the disk ${process.durable.last}`);
    }
    if (commitIndex > lastStep.commit) this.#committed(process, lastStep.commit);
    if (status.role === "leader") this.#leader(process);
    this.#bounded(process);
    process.lastStep = { role: status.role, term, commit: commitIndex, applied: appliedIndex };
  }

  #committed({ id, issued, status }: ObservedProcess, before: Index): void {
    let isNew = false;
    for (let index = Math.max(before, issued.base) + 1; index <= status.commitIndex; index++) {
      const entry = issued.entry(index);
      if (entry === undefined) continue;
      isNew = this.#ledger.commits(id, entry, status.term);
    }
    // A committed entry must be durable on a quorum. By Log Matching, checking the last is enough.
    if (!isNew) return;
    const { commitIndex, config } = status;
    if (status.role === "leader" && issued.term(commitIndex) !== status.term) {
      throw new ViolationError(
        "commits-own-term",
        `${id} commits ${commitIndex} of term ${issued.term(commitIndex)} in term ${status.term}`,
      );
    }
    const entry = issued.entry(commitIndex)!;
    const holds = (node: NodeId): boolean =>
      this.#durableOf(node)?.holds(commitIndex, entry.term) === true;
    if (status.configIndex <= commitIndex && !isQuorum(config, holds)) {
      throw new ViolationError(
        "committed-is-durable",
        `${id} commits ${commitIndex}, which is not on the disks of a quorum`,
      );
    }
  }

  /** Checks that each follower durably stores the entry at its match index. */
  #leader({ id, status, issued }: ObservedProcess): void {
    for (const { id: peer, match, next } of status.progress) {
      if (match >= next) {
        throw new ViolationError(
          "progress-is-sound",
          `${id}: ${peer} match ${match}, next ${next}`,
        );
      }
      if (match <= issued.base) continue;
      const durable = this.#durableOf(peer);
      // The leader of a later term may have overwritten the entry.
      if (
        durable !== undefined && durable.hard.term <= status.term &&
        !durable.holds(match, issued.term(match)!)
      ) {
        throw new ViolationError(
          "progress-is-sound",
          `${id} has match index ${match} for ${peer}, which lacks that entry`,
        );
      }
    }
  }

  /** Checks the limits on pending reads and in-flight appends. */
  #bounded({ status, settings }: ObservedProcess): void {
    const { id, pendingReads, progress } = status;
    const over = (what: string): never => {
      throw new ViolationError("bounded", `${id}: ${what}`);
    };
    if (pendingReads > settings.maxPendingReads) over(`${pendingReads} pending reads`);
    for (const { inflightMessages, inflightBytes } of progress) {
      if (inflightMessages > settings.maxInflightMessages) {
        over(`${inflightMessages} appends in flight`);
      }
      if (
        inflightBytes > settings.maxInflightBytes + Math.max(settings.maxAppendBytes, ONE_ENTRY)
      ) {
        over(`${inflightBytes} bytes in flight`);
      }
    }
  }
}

/** Whether a node is a voter in its own current configuration. */
export function votes(status: RaftStatus): boolean {
  return isVoter(status.config, status.id);
}
