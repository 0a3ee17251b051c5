import { applied, emitCommitted } from "./applying.ts";
import { idProblem } from "./group/config.ts";
import type { RaftCoreContract, RaftEffect, RaftInput, Recovered } from "./contract.ts";
import { CoreCounts, type RaftCoreCounts } from "./core_counts.ts";
import {
  campaign,
  candidacyDurable,
  isInLease,
  isPromotable,
  isVoteWithheld,
  receiveTimeoutNow,
  receiveVoteReply,
  receiveVoteRequest,
} from "./election.ts";
import type { Index, NodeId, SnapshotMeta } from "./entry.ts";
import { acknowledge, receiveAppend, receiveHeartbeat } from "./following.ts";
import { Tracker } from "./group/tracker.ts";
import { assertStep } from "./invariants.ts";
import { propose } from "./leader/proposing.ts";
import { receiveReadIndex, requestRead } from "./leader/read_index.ts";
import { changeConfig } from "./leader/reconfiguration.ts";
import {
  checkQuorum,
  leaderHeartbeat,
  localLogDurable,
  receiveAppendReply,
  receiveHeartbeatReply,
  snapshotSent,
  unreachable,
} from "./leader/replication.ts";
import { beginTransfer, expireTransfer } from "./leader/transfer.ts";
import { messageProblem } from "./message_check.ts";
import type { Message } from "./message.ts";
import { type Prng, type RaftOptions, raftSettings } from "./options.ts";
import { Outbox } from "./outbox.ts";
import { PendingReads } from "./pending_reads.ts";
import { expireReads, receiveReadReply } from "./reads.ts";
import { recoverLog } from "./recovery.ts";
import { becomeFollower, electionAt, followLeader, resetElectionTimer, stepDown } from "./role.ts";
import { receiveSnapshot, restored, snapshotTaken } from "./snapshots.ts";
import { hardState, type RaftState } from "./state.ts";
import { type RaftStatus, statusOf } from "./status.ts";

/** Constructor options of {@link RaftCore}. */
export interface RaftCoreInit extends RaftOptions {
  /** The local node ID. */
  readonly id: NodeId;
  /**
   * State from storage, `bootstrapState` or `blankState`. The state machine must already contain
   * `recovered.snapshot`.
   */
  readonly recovered: Recovered;
  /**
   * The last index applied to a durable state machine, between the snapshot's index and the commit
   * index.
   *
   * @default {the snapshot's index, or 0}
   */
  readonly applied?: Index;
  /** Returns a random number in [0, 1). */
  readonly random: Prng;
  /** The start time, in monotonic milliseconds. */
  readonly now: number;
}

/**
 * One member of a Raft group (Ongaro and Ousterhout, "In Search of an Understandable Consensus
 * Algorithm"; Ongaro's thesis). Implements PreVote, CheckQuorum, replication in parallel with local
 * writes, joint consensus effective on append, linearizable reads, leadership transfer and
 * snapshots. The core is pure: the same inputs, timestamps and random numbers yield the same
 * effects. See {@link RaftCoreContract} for effect order.
 *
 * Only lease reads depend on `now` for safety. A peer's message never causes an exception: it is
 * handled, ignored or `refused`.
 *
 * @example A single-node group
 * ```ts
 * import { bootstrapState, RaftCore } from "@ck/cluster/raft";
 * import { assertEquals } from "@std/assert";
 *
 * const recovered = bootstrapState([{ id: "a", address: "a:1" }]);
 * const core = new RaftCore({ id: "a", recovered, random: () => 0, now: 0 });
 * core.step({ type: "campaign" }, 0); // persists term 2 and the local vote
 * core.step({ type: "persisted", token: 1 }, 0); // leads, persists its first entry
 * core.step({ type: "persisted", token: 2 }, 0);
 * assertEquals(core.status.role, "leader");
 * assertEquals(core.status.commitIndex, 2);
 * ```
 */
export class RaftCore implements RaftCoreContract {
  readonly #state: RaftState;
  // Entries committed before a restart are applied on the first step.
  #startAt: number;

  /**
   * Starts as a follower with no known leader.
   *
   * @throws {RecoveredStateError} When the recovered state is inconsistent.
   * @throws {TypeError | RangeError} When the id or a setting is out of its range.
   */
  constructor(init: RaftCoreInit) {
    const problem = idProblem(init.id);
    if (problem !== undefined) throw new TypeError(`Cannot create a Raft core as ${problem}`);
    const settings = raftSettings(init);
    const { log, configs } = recoverLog(init.recovered);
    const { hardState: hard, snapshot } = init.recovered;
    const snapshotIndex = snapshot?.index ?? 0;
    const commit = Math.max(hard.commit, snapshotIndex);
    const at = init.applied ?? snapshotIndex;
    if (!(Number.isSafeInteger(at) && at >= snapshotIndex && at <= commit)) {
      throw new RangeError(
        `Cannot start as 'applied' must be ${snapshotIndex} to ${commit}: current value is ${at}`,
      );
    }
    this.#state = {
      id: init.id,
      settings,
      random: init.random,
      log,
      configs,
      outbox: new Outbox(hard),
      tracker: new Tracker(init.id, settings),
      reads: new PendingReads(Math.floor(init.random() * 2 ** 48), settings),
      counts: new CoreCounts(),
      now: init.now,
      halted: false,
      term: hard.term,
      votedFor: hard.votedFor,
      role: "follower",
      leader: undefined,
      commit,
      electionSince: init.now,
      electionAfterMs: 0,
      noCampaignBefore: -Infinity,
      postponedUntil: -Infinity,
      noVoteBefore: settings.leaseReads ? init.now + settings.electionTimeoutMs : -Infinity,
      votes: new Map(),
      candidacyToken: 0,
      heartbeatAt: 0,
      quorumCheckAt: 0,
      uncommittedBytes: 0,
      transfer: undefined,
      snapshot,
      restoring: undefined,
      applied: at,
      applying: at,
      pages: [],
      applyingBytes: 0,
      backlog: { through: 0, bytes: 0 },
      reportedRole: "follower",
      reportedTerm: hard.term,
      reportedLeader: undefined,
      reportedConfig: configs.latest,
      reportedConfigCommitted: configs.latest.index <= commit,
    };
    this.#startAt = at < commit ? init.now : Infinity;
    resetElectionTimer(this.#state);
  }

  /**
   * The monotonic time, in milliseconds, at which to step with `timeout`, or `Infinity`. Any step
   * may change it.
   */
  get deadline(): number {
    const s = this.#state;
    if (s.halted) return Infinity;
    const base = Math.min(this.#startAt, s.transfer?.deadline ?? Infinity);
    if (s.role === "leader") {
      const quorumCheckAt = s.settings.checkQuorum ? s.quorumCheckAt : Infinity;
      return Math.min(base, s.heartbeatAt, quorumCheckAt);
    }
    const election = isPromotable(s) ? electionAt(s) : Infinity;
    return Math.min(base, election, s.reads.deadline);
  }

  /** A copy of this node's status. */
  get status(): RaftStatus {
    return statusOf(this.#state);
  }

  /** A copy of the counters for events that produce no effect. */
  get counts(): RaftCoreCounts {
    return this.#state.counts.copy;
  }

  /**
   * Returns the metadata for snapshot `id` at `index`. It contains the configuration as of that
   * index, which may not be the latest.
   *
   * @throws {RangeError} When the index is unapplied or compacted.
   */
  snapshotMeta(index: Index, id: string): SnapshotMeta {
    const { log, configs, applied, snapshot } = this.#state;
    const term = log.term(index);
    if (index > applied || index < (snapshot?.index ?? 1) || term === undefined) {
      throw new RangeError(
        `Cannot describe a snapshot as its index must be applied and not compacted: current value is ${index}`,
      );
    }
    const { config, index: configIndex } = configs.at(index);
    return { index, term, config, configIndex, id };
  }

  /**
   * Processes one input. `now` must be monotonic.
   *
   * @throws {RangeError} When the driver acknowledges an unrequested write or reports a snapshot
   * of unapplied entries. The state is unchanged.
   */
  step(input: RaftInput, now: number): readonly RaftEffect[] {
    const s = this.#state;
    if (s.halted) {
      this.#stepHalted(input);
      return s.outbox.take(s.log, hardState(s));
    }
    if (now > s.now) s.now = now;
    this.#startAt = Infinity;
    const commitBefore = s.commit;
    switch (input.type) {
      case "propose":
        propose(s, input);
        break;
      case "message":
        if (input.message.type === "snapshot") {
          s.outbox.refuse(
            "notReceived",
            "a snapshot must be durable and passed as 'snapshotReceived'",
          );
        } else this.#receive(input.message);
        break;
      case "persisted":
        this.#persisted(input.token);
        break;
      case "applied":
        applied(s, input.index);
        break;
      case "timeout":
        this.#expire();
        break;
      case "readIndex":
        requestRead(s, input.read, input.byRound ?? false);
        break;
      case "changeConfig":
        changeConfig(s, input.proposal, input.change, input.expectedConfigIndex);
        break;
      case "transferLeadership":
        beginTransfer(s, input.to);
        break;
      case "campaign":
        // The leader's lease depends on voters waiting out the election timeout.
        if (!s.settings.leaseReads || (!isInLease(s) && s.now >= s.noVoteBefore)) campaign(s);
        break;
      case "forgetLeader":
        if (s.role === "follower" && !s.settings.leaseReads) followLeader(s, undefined);
        break;
      case "stepDown":
        stepDown(s);
        break;
      case "postponeElection":
        s.postponedUntil = input.forMs > 0 ? s.now + input.forMs : -Infinity;
        break;
      case "snapshotReceived":
        this.#receive(input.message);
        break;
      case "restored":
        restored(s, input.index);
        break;
      case "snapshotTaken":
        snapshotTaken(s, input.meta);
        break;
      case "unreachable":
        unreachable(s, input.node);
        break;
      case "snapshotSent":
        snapshotSent(s, input.node, input.ok);
        break;
      default:
        input satisfies never;
    }
    if (!s.halted) emitCommitted(s);
    assertStep(s, commitBefore);
    this.#reportChanges();
    return s.outbox.take(s.log, hardState(s));
  }

  #persisted(token: number): void {
    const s = this.#state;
    if (!(token <= s.log.token)) {
      throw new RangeError(
        `Cannot acknowledge a write as its token must have been issued: current value is ${token}`,
      );
    }
    s.log.acknowledge(token);
    candidacyDurable(s, token);
    localLogDurable(s);
  }

  #expire(): void {
    const s = this.#state;
    if (s.transfer !== undefined && s.now >= s.transfer.deadline) expireTransfer(s);
    if (s.role === "leader") {
      if (s.settings.checkQuorum && s.now >= s.quorumCheckAt) checkQuorum(s);
      if (s.role === "leader" && s.now >= s.heartbeatAt) leaderHeartbeat(s);
      return;
    }
    expireReads(s);
    if (!isPromotable(s) || s.now < electionAt(s)) return;
    // Vote requests wait for the candidacy to be durable. Starting a new term on each timeout would
    // prevent any election on a disk slower than the timeout.
    if (s.candidacyToken > 0) resetElectionTimer(s);
    else campaign(s);
  }

  #receive(m: Message): void {
    const s = this.#state;
    const problem = messageProblem(m, s.id);
    if (problem !== undefined) {
      s.outbox.refuse("malformed", `${m.type} of ${m.from}: ${problem}`);
      return;
    }
    if (m.type === "readIndex") return receiveReadIndex(s, m);
    if (m.type === "readIndexReply") return receiveReadReply(s, m);
    if (m.type === "vote" && isVoteWithheld(s, m)) return;
    if (m.term > s.term) this.#receiveNewer(m);
    else if (m.term < s.term) return this.#receiveOlder(m);
    this.#receiveCurrent(m);
  }

  /** Adopts a higher term, except the hypothetical term of a pre-vote or its grant. */
  #receiveNewer(m: Message): void {
    if ((m.type === "vote" && m.preVote) || (m.type === "voteReply" && m.preVote && m.granted)) {
      return;
    }
    becomeFollower(this.#state, m.term, isFromLeader(m) ? m.from : undefined);
  }

  /**
   * Reports the current term to a stale sender (Figure 2). A stale leader must learn it, or a node
   * in a higher term could never rejoin, especially a learner, which sends no vote requests. So
   * must a stale candidate: without PreVote, an unelectable node could keep its term ahead of the
   * electable one forever.
   */
  #receiveOlder(m: Message): void {
    const s = this.#state;
    if (m.type === "append" || m.type === "heartbeat" || m.type === "snapshot") {
      acknowledge(s, m.from, 0);
    } else if (m.type === "vote") {
      if (m.preVote) s.counts.preVotesRefused.olderTerm++;
      s.outbox.sendDurable({
        type: "voteReply",
        from: s.id,
        to: m.from,
        term: s.term,
        preVote: m.preVote,
        granted: false,
      });
    }
  }

  #receiveCurrent(m: Message): void {
    const s = this.#state;
    if (isFromLeader(m) && m.type !== "timeoutNow") {
      if (s.leader !== undefined && s.leader !== m.from) {
        s.outbox.refuse("twoLeaders", `${m.from} leads term ${s.term} as well as ${s.leader}`);
        return;
      }
      if (s.leader === undefined) becomeFollower(s, s.term, m.from);
    }
    switch (m.type) {
      case "append":
        return receiveAppend(s, m);
      case "heartbeat":
        return receiveHeartbeat(s, m);
      case "snapshot":
        s.electionSince = s.now;
        return receiveSnapshot(s, m);
      case "vote":
        return receiveVoteRequest(s, m);
      case "voteReply":
        return receiveVoteReply(s, m);
      case "timeoutNow":
        return receiveTimeoutNow(s, m);
      case "appendReply":
        if (s.role === "leader") receiveAppendReply(s, m);
        return;
      case "heartbeatReply":
        if (s.role === "leader") receiveHeartbeatReply(s, m);
    }
  }

  /** Emits role and configuration changes. */
  #reportChanges(): void {
    const s = this.#state;
    if (s.role !== s.reportedRole || s.term !== s.reportedTerm || s.leader !== s.reportedLeader) {
      s.reportedRole = s.role;
      s.reportedTerm = s.term;
      s.reportedLeader = s.leader;
      s.outbox.push({ type: "role", role: s.role, term: s.term, leader: s.leader });
    }
    const { latest } = s.configs;
    const committed = latest.index <= s.commit;
    if (latest === s.reportedConfig && committed === s.reportedConfigCommitted) return;
    s.reportedConfig = latest;
    s.reportedConfigCommitted = committed;
    s.outbox.push({ type: "config", config: latest.config, index: latest.index, committed });
  }

  /** Rejects local requests after a halt and ignores all other input. */
  #stepHalted(input: RaftInput): void {
    const { outbox } = this.#state;
    if (input.type === "propose" || input.type === "changeConfig") {
      outbox.reject(input.proposal, "halted", "", undefined);
    } else if (input.type === "readIndex") {
      outbox.push({ type: "readFailed", read: input.read, reason: "noLeader" });
    } else if (input.type === "transferLeadership") {
      outbox.push({ type: "transferEnded", ok: false, reason: "notLeader" });
    }
  }
}

function isFromLeader(m: Message): boolean {
  return m.type === "append" || m.type === "heartbeat" || m.type === "snapshot" ||
    m.type === "timeoutNow";
}
