/**
 * Connects {@link judgeFork} to a member. A member whose Raft log is contradicted keeps it until it
 * has seen a leader of the history that wins.
 *
 * @module
 */
import { type Fork, judgeFork } from "../core/bootstrap/forks.ts";
import type { ClusterSummary, Hello } from "../core/bootstrap/hello.ts";
import { type MemberId, memberId, nameOf } from "../core/state.ts";
import type { Timing } from "../core/timing.ts";
import type { StrategyOptions } from "../strategy.ts";
import type { RaftGroup } from "./group.ts";
import type { RaftIdentity } from "./identity.ts";

/** Options of {@link HistoryGuard}. */
export interface HistoryGuardOptions extends Pick<StrategyOptions, "clock" | "logger" | "fail"> {
  readonly timing: Timing;
  readonly identity: RaftIdentity;
  /** Runs a change of membership, unless another is in progress. A later hello repeats the call. */
  readonly transition: (change: () => Promise<void>) => void;
  /** Drops the lease, and the contact with the controller. */
  readonly dropSession: () => void;
}

const RUNBOOK = 'see "A damaged directory" in the runbook';

/** A group that was closed because others contradict it that can elect a leader. */
interface Suspension {
  readonly group: RaftGroup;
  /** The incarnation of each peer whose history wins, by name. It is never empty. */
  readonly peers: Map<string, number>;
  /** Whether its history would win, had its own voters not been restored to another one. */
  readonly isOutvoted: boolean;
}

/** Keeps a member that has resumed from an older disk from displacing the others. */
export class HistoryGuard {
  readonly #options: HistoryGuardOptions;
  readonly #startedMs: number;
  #suspended: Suspension | undefined;
  /** When a hello first found each group halted. */
  readonly #contradictedMs = new WeakMap<RaftGroup, number>();
  /** For each group, when each voter of a history that wins has last sent a hello. */
  readonly #winners = new WeakMap<RaftGroup, ReadonlyMap<MemberId, number>>();
  /** For each group, the voters whose last hello showed another history. */
  readonly #dissenters = new WeakMap<RaftGroup, readonly MemberId[]>();
  /** The latest term in which other voters had a leader and an earlier state, and when a hello first showed that. */
  #gapless = { term: -1, sinceMs: 0 };

  constructor(options: HistoryGuardOptions) {
    this.#options = options;
    this.#startedMs = options.clock.now();
  }

  /** Cause and remedy while the member takes no part in its cluster. It has no session then. */
  get waiting(): string | undefined {
    const { group } = this.#options.identity;
    if (group === undefined) return undefined;
    if (this.#suspended?.group === group) return causeOf(this.#suspended);
    return group.isContradicted
      ? `a leader contradicts this member's Raft log, so one of their directories is an older copy: start the other members, or ${RUNBOOK}`
      : undefined;
  }

  /** Whether the member has stopped its Raft node, because its history loses to a peer's. */
  get isSuspended(): boolean {
    return this.#suspended !== undefined && this.#suspended.group === this.#options.identity.group;
  }

  /** Cause and remedy while restored voters elect no leader, because a peer has later changes. */
  get abstaining(): string | undefined {
    const { identity } = this.#options;
    const own = identity.summary(false);
    const standoff = own && identity.group!.elections.standoff({ ...own, member: identity.member });
    if (standoff === undefined) return undefined;
    const { older, newer } = standoff;
    return `${older}'s directory is older than that of ${newer}, so no leader is elected: ` +
      remedyFor(newer);
  }

  /** Takes a peer's hello. @returns Why its claims must be ignored, if they must. */
  observe(hello: Hello): string | undefined {
    this.#dropFormerIncarnation(hello);
    const why = this.#compare(hello);
    // A new incarnation no longer has the log that won.
    const known = this.#suspended?.peers.get(hello.name);
    if (known !== undefined && hello.incarnation > known) this.#stopWaitingFor(hello.name);
    return why;
  }

  #compare({ name, incarnation, addr, cluster: other }: Hello): string | undefined {
    const { identity, transition } = this.#options;
    const { group, member } = identity;
    const own = identity.summary(false);
    if (group === undefined || other?.id !== group.cluster) {
      return void group?.elections.forget(name);
    }
    if (other.history !== undefined && group.isReplaying) return "this member replays its log";
    const peer = memberId(name, incarnation);
    const fork = own?.history && other.history && judgeFork(
      { ...own, member, history: own.history },
      { ...other, member: peer, history: other.history },
    );
    group.elections.observe({ ...own!, member }, { ...other, member: peer, addr, fork });
    // The leader that contradicts this log has a later term. A peer without that term has not heard
    // of it, and still follows the former leader.
    const isSameSide = fork === undefined && other.hasLeader &&
      other.position[1] <= group.position[1];
    // A group that has just resumed from an older copy has yet to commit the gap that shows it. If it
    // lacks one of this member's voters, this history may still have a majority.
    const isUndecided = fork === undefined && other.hasLeader &&
      own!.voters.some(([id]) => !other.voters.some(([voter]) => voter === id)) &&
      (other.history?.version ?? Infinity) < group.state.version && this.#mayCommitGap(other);
    const hasLeader = other.hasLeader && !this.#mayCountFormerProcess(group, other);
    // A peer whose history was abandoned abstains, unless it already has a leader.
    const dissents = fork !== undefined && (hasLeader || fork.abandoned !== "other");
    if (other.history !== undefined) this.#noteHistory(group, own!, peer, dissents);
    const isOutvoted = (this.#dissenters.get(group)?.length ?? 0) >= own!.voters.length / 2;
    const suspended = this.#suspended;
    // A history that has lost its voters to a second restore would still win their elections.
    if (isOutvoted && fork?.wins && fork.hasForgotten) {
      if (hasLeader) transition(() => this.#giveIn(group, fork));
      else this.#suspend(group, name, incarnation, true);
    } else if (suspended?.group === group && suspended.isOutvoted && !isOutvoted) {
      transition(() => identity.reopen(group));
    } else if (fork?.wins || isSameSide) {
      if (group.isContradicted) transition(() => identity.reopen(group));
      if (fork?.wins) this.#stopWaitingFor(name);
    } else if (hasLeader && (fork !== undefined || group.isContradicted) && !isUndecided) {
      transition(() => this.#giveIn(group, fork));
    } else if (
      fork?.hasForgotten &&
      (own!.voters.length < other.voters.length || this.#meetsMajority(group, peer, other))
    ) {
      this.#suspend(group, name, incarnation, false);
    } else if (this.#hasWaitedInVain(group)) transition(() => identity.reopen(group));
    if (fork === undefined) return undefined;
    return `${fork.hasForgotten ? "this member" : name} has continued from an older copy of a ` +
      `directory, and lacks changes that ${
        fork.hasForgotten ? name : "this member"
      } has: ${RUNBOOK}`;
  }

  /** Notes a peer whose history wins. @returns Whether a majority of its voters has shown up lately. */
  #meetsMajority(group: RaftGroup, peer: MemberId, { voters }: ClusterSummary): boolean {
    const { clock, timing } = this.#options;
    const known = this.#winners.get(group);
    const seen = new Map(
      voters.map(([id]) => [id, id === peer ? clock.now() : known?.get(id) ?? -Infinity]),
    );
    this.#winners.set(group, seen);
    const recent = [...seen.values()].filter((atMs) => clock.now() - atMs < timing.recoveryMs);
    return recent.length > voters.length / 2;
  }

  #noteHistory(group: RaftGroup, own: ClusterSummary, peer: MemberId, differs: boolean): void {
    const known = this.#dissenters.get(group);
    const ids = own.voters.map(([id]) => id);
    this.#dissenters.set(group, ids.filter((id) => id === peer ? differs : known?.includes(id)));
  }

  /** A voter that has given up its log supports neither history. */
  #dropFormerIncarnation({ name, incarnation }: Hello): void {
    const { group } = this.#options.identity;
    const known = group && this.#dissenters.get(group);
    const peer = memberId(name, incarnation);
    if (known) {
      this.#dissenters.set(
        group,
        known.filter((id) => id === peer || nameOf(id) !== name),
      );
    }
  }

  /** A leader that this member followed until its restore may not have noticed the loss of its majority. */
  #mayCountFormerProcess({ state }: RaftGroup, { history }: ClusterSummary): boolean {
    const { clock, timing, identity } = this.#options;
    return clock.now() - this.#startedMs < timing.quorumMs &&
      (history?.sessions ?? []).some(([id, session]) =>
        id === identity.member && session > state.version
      );
  }

  /** A leader commits its gap first. One that never restarted may commit none. */
  #mayCommitGap({ position: [, term] }: ClusterSummary): boolean {
    const { clock, timing } = this.#options;
    if (term > this.#gapless.term) this.#gapless = { term, sinceMs: clock.now() };
    return term < this.#gapless.term || clock.now() - this.#gapless.sinceMs < timing.recoveryMs;
  }

  /** The leader that contradicted this member may be gone, and the others need its vote. */
  #hasWaitedInVain(group: RaftGroup): boolean {
    if (!group.isContradicted) return false;
    const { clock, timing } = this.#options;
    const sinceMs = this.#contradictedMs.get(group) ?? clock.now();
    this.#contradictedMs.set(group, sinceMs);
    return clock.now() - sinceMs >= timing.recoveryMs;
  }

  async #giveIn(group: RaftGroup, fork: Fork | undefined): Promise<void> {
    const doubt = fork?.hasForgotten
      ? "this member had continued from an older copy of its directory"
      : "a majority has continued without changes that this member's Raft log has";
    await this.#options.identity.replaceLog(group, { doubt }, fork?.hasForgotten === true);
  }

  /** Its Raft messages would also keep the others from electing their leader. */
  #suspend(group: RaftGroup, peer: string, incarnation: number, isOutvoted: boolean): void {
    if (this.#suspended?.group === group) return void this.#suspended.peers.set(peer, incarnation);
    const { dropSession, logger, fail } = this.#options;
    this.#suspended = { group, peers: new Map([[peer, incarnation]]), isOutvoted };
    logger.error(causeOf(this.#suspended));
    dropSession();
    group.close().catch(fail);
  }

  /**
   * The two sides judge from hellos of different moments, so the peer may have given in to this one
   * meanwhile. Nobody is then left to elect the leader that this member waits for.
   */
  #stopWaitingFor(peer: string): void {
    const { identity, transition } = this.#options;
    const suspended = this.#suspended;
    if (suspended?.group !== identity.group || !suspended?.peers.has(peer)) return;
    // The last peer stays listed, so that its next hello repeats a transition that was skipped.
    if (suspended.peers.size > 1) suspended.peers.delete(peer);
    else transition(() => identity.reopen(suspended.group));
  }
}

function causeOf({ peers }: Suspension): string {
  const [peer] = peers.keys();
  return `this member's directory is older than that of ${peer}, so it serves nothing until ` +
    `the others have a majority: ${remedyFor(peer!)}`;
}

function remedyFor(newer: string): string {
  return `start the other members. If they run or are lost, recover() on ${newer} keeps its ` +
    `changes. To give those up, stop ${newer} and restart the rest; ${RUNBOOK}`;
}
