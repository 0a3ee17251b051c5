import { assert } from "../../../../kit/pure/assert.ts";
import { type Change, compareMarks, type Mark } from "../change.ts";
import { firstChangeOf } from "../leader/log_tail.ts";
import {
  type Ack,
  Append,
  type Assignment,
  type ReplicaId,
  type ReplicaResponse,
  type SnapshotStart,
} from "./messages.ts";
import { Followers, type Progress } from "./progress.ts";
import type { Replica } from "../replica/replica.ts";
import { nextTimeline, type Timeline, withTimeline } from "./timelines.ts";

const MAX_APPEND_BYTES = 1024 * 1024;
/** A snapshot transfer without progress for this long starts again. */
const SNAPSHOT_TIMEOUT_MS = 10_000;

/** A change of the assignment for the control plane to commit, if `version` is still current. */
export interface Proposal {
  /**
   * `promote`: it has caught up. `demote`: it is unreachable. `lost`: its member lacks the data.
   * `invalidate`: it became unreachable during its promotion, which a new version cancels.
   * `yield`: it has changes that this leader's disk may have lost, so it must lead.
   */
  readonly type: "promote" | "demote" | "lost" | "invalidate" | "yield";
  readonly replica: ReplicaId;
  readonly version: number;
}

/** An append or a snapshot to send, or a proposal to commit. */
export type ReplicatorEffect = Append | SnapshotStart | Proposal;

/**
 * The leader's side of replication: what each follower gets, what is committed, and who is in sync.
 *
 * An uncompared leader may lack acknowledged writes. Until an in-sync follower has accepted its whole
 * log and the epoch's first change, it demotes no follower, and sends nothing to lagging ones. It
 * stores that change only then, or its log would pass for the later one after another restart.
 */
export class Replicator {
  assignment: Assignment;
  /** Up to where the leader's own disk has the log. */
  syncedIndex: number;
  readonly #replica: Replica;
  readonly #followers: Followers;
  readonly #ackTimeoutMs: number;
  readonly #initialCommitIndex: number;
  readonly #emit: (effect: ReplicatorEffect) => void;

  constructor(
    replica: Replica,
    assignment: Assignment,
    ackTimeoutMs: number,
    emit: (effect: ReplicatorEffect) => void,
  ) {
    const isNewEpoch = replica.followers?.epoch !== assignment.epoch;
    if (isNewEpoch) replica.followers = new Followers(assignment.epoch);
    this.assignment = assignment;
    this.syncedIndex = replica.persist === undefined ? Infinity : 0;
    this.#replica = replica;
    this.#followers = replica.followers!;
    this.#ackTimeoutMs = ackTimeoutMs;
    this.#initialCommitIndex = replica.log.commitIndex;
    this.#emit = emit;
    if (isNewEpoch && replica.isUncompared) this.#followers.offeredTimeline = this.nextTimeline;
    this.update(assignment);
    for (const follower of this.#followers.all) follower.restart();
  }

  /** The highest position that all in-sync replicas have; 0 while there are too few, or during a revocation. */
  get replicatedIndex(): number {
    const { inSync, minInSync, initial } = this.assignment;
    if (inSync.length < minInSync) return 0;
    if (this.assignment.isRevoking) return 0;
    let index = Math.min(this.#replica.log.lastIndex, this.syncedIndex);
    for (const { committableIndex } of this.#followers.all) {
      index = Math.min(index, committableIndex);
    }
    if (initial === undefined) return index;
    const matches = initial.replicas.map((id) => this.#followers.get(id)?.matchIndex ?? 0);
    return Math.min(index, matches.sort((a, b) => b - a)[initial.count - 1]!);
  }

  /**
   * Whether an in-sync follower has yet to accept a provisional log up to a position. Its disk may
   * bring later writes, to which this leader would yield. One that can neither respond nor be demoted
   * is not awaited, since that wait would have no end.
   */
  awaitsLateFollower(index: number, nowMs: number): boolean {
    if (!this.#replica.isProvisional) return false;
    for (const follower of this.#followers.all) {
      if (follower.state !== "inSync" || follower.matchIndex >= index) continue;
      const isOverdue = nowMs - (follower.waitingSinceMs ?? nowMs) > this.#ackTimeoutMs;
      if (!(follower.isDown || isOverdue) || this.#mayDemote(follower)) return true;
    }
    return false;
  }

  /** The timeline that would begin at the end of the log, if the assignment permits one. */
  get nextTimeline(): Timeline | undefined {
    const { epoch, timelineSource } = this.assignment;
    return timelineSource && nextTimeline(this.#replica, epoch, timelineSource);
  }

  get #sendsTimelines(): boolean {
    return this.assignment.timelineSource !== undefined;
  }

  update(assignment: Assignment): void {
    assert(assignment.epoch === this.#followers.epoch, "a replicator serves one epoch");
    assert(assignment.inSync.includes(assignment.leader), "the leader is in sync");
    this.assignment = assignment;
    this.#followers.update(assignment);
    if (this.#replica.isUncompared && assignment.inSync.length === 1) this.#endComparison();
  }

  /** Whether a follower that can be sent to lacks `dueIndex`, or the commit of `announceIndex`. */
  hasUnsent(announceIndex: number, dueIndex: number): boolean {
    for (const follower of this.#followers.all) {
      if (this.#isDue(follower, announceIndex, dueIndex)) return true;
    }
    return false;
  }

  /** Sends to followers that lack changes, or have not been told that `announceIndex` is committed. */
  send(announceIndex: number, nowMs: number): void {
    for (const follower of this.#followers.all) {
      if (this.#isDue(follower, announceIndex)) this.#sendTo(follower, nowMs);
    }
    if (this.assignment.down.length > 0) this.#checkFollowers(nowMs);
  }

  /** Retries paused followers, polls lagging ones, and demotes unreachable ones. */
  heartbeat(nowMs: number): void {
    for (const follower of this.#followers.all) {
      follower.resume();
      const waitedMs = nowMs - (follower.waitingSinceMs ?? nowMs);
      if (waitedMs > this.#ackTimeoutMs / 4) follower.releaseCommits();
      const announceIndex = follower.state === "inSync" ? this.#replica.log.commitIndex : Infinity;
      if (this.#isDue(follower, announceIndex)) this.#sendTo(follower, nowMs);
    }
    this.#checkFollowers(nowMs);
  }

  /** @param received `undefined`: the request failed. */
  receive(append: Append, received: ReplicaResponse | undefined, nowMs: number): void {
    const follower = this.#followers.get(append.to);
    if (follower === undefined) return;
    const { sentIndex } = follower;
    const response = received?.type === "ack" && this.#replica.loadedEnd !== undefined
      ? this.#compare(follower, append, received)
      : received;
    if (response?.type === "ack") this.#acknowledged(follower, append.inSync, response, nowMs);
    else this.#refused(follower, response, nowMs);
    if (response?.type === "ack" && append.timelines !== undefined) follower.acceptedHistory();
    const madeProgress = response?.type === "ack" &&
      (append.changes.length === 0 || follower.sentIndex !== sentIndex);
    const canSendHistory = response?.type === "needsHistory" && append.timelines === undefined &&
      this.#sendsTimelines;
    follower.settle(madeProgress || canSendHistory);
    if (madeProgress) this.#pace(follower, append, response, nowMs);
  }

  /** Extends a snapshot transfer after each chunk, or lets a failed one start again soon. */
  transferred(
    { to, snapshot }: SnapshotStart,
    outcome: "chunk" | "complete" | "failed",
    nowMs: number,
  ): void {
    const follower = this.#followers.get(to);
    if (follower?.transfer?.snapshot !== snapshot) return;
    const forMs = outcome === "failed" ? this.#ackTimeoutMs / 10 : SNAPSHOT_TIMEOUT_MS;
    follower.setTransferDeadline(nowMs + forMs);
    if (outcome !== "failed") follower.resume();
    if (outcome === "complete") follower.requireAppend();
  }

  /** Snapshot transfers in progress need the changes after this position. */
  neededAfter(nowMs: number): number {
    let index = Infinity;
    for (const follower of this.#followers.all) {
      if (follower.state !== "inSync" && follower.isTransferring(nowMs)) {
        index = Math.min(index, follower.sentIndex ?? Infinity);
      }
    }
    return index;
  }

  #isDue(
    follower: Progress,
    announceIndex: number,
    dueIndex: number = this.#replica.log.lastIndex,
  ): boolean {
    return follower.flow === "ready" &&
      ((follower.sentIndex ?? -1) < dueIndex ||
        follower.announcedIndex < announceIndex);
  }

  #sendTo(follower: Progress, nowMs: number): void {
    const { log, loadedEnd, isUncompared } = this.#replica;
    const inSync = follower.state === "inSync";
    if ((follower.isDown || isUncompared) && !inSync) return follower.skip(nowMs);
    follower.sent(log.commitIndex, nowMs);
    const sentIndex = follower.sentIndex ?? this.#initialCommitIndex;
    // If the log no longer reaches back, the response tells what the follower has.
    const from = log.reaches(sentIndex) ? sentIndex : log.commitIndex;
    const append = new Append(
      follower.id,
      inSync,
      this.assignment.epoch,
      log.markAt(from),
      isUncompared && from === log.lastIndex
        ? [this.#firstChange()]
        : log.after(from, MAX_APPEND_BYTES),
      log.commitIndex,
    );
    const isCompared = loadedEnd !== undefined && inSync;
    const request = isCompared ? { ...append, loadedEnd } : append;
    const sendsHistory = !follower.hasHistory && this.#sendsTimelines;
    this.#emit(sendsHistory ? { ...request, timelines: this.#offeredTimelines() } : request);
  }

  #firstChange(): Change {
    return firstChangeOf(this.#replica, this.assignment.epoch, this.#followers.offeredTimeline);
  }

  #offeredTimelines(): readonly Timeline[] {
    const { timelines, isUncompared } = this.#replica;
    const { offeredTimeline } = this.#followers;
    return isUncompared && offeredTimeline ? withTimeline(timelines, offeredTimeline) : timelines;
  }

  /**
   * Takes the acknowledgement of a loaded log. A follower counts its own commits as matching, but
   * those beyond the append may be the ones that this log has lost.
   */
  #compare(follower: Progress, { previous, changes }: Append, ack: Ack): Ack {
    if (ack.matchIndex === undefined) return ack;
    const matchIndex = previous.position + changes.length;
    if (matchIndex > this.#replica.log.lastIndex) this.#endComparison();
    else if (this.#replica.isUncompared) follower.requireAppend();
    return { ...ack, matchIndex };
  }

  #endComparison(): void {
    const replica = this.#replica;
    assert(replica.isUncompared, "an epoch has one first change");
    replica.markCompared(this.assignment.epoch);
    replica.put(this.#firstChange());
    for (const follower of this.#followers.all) follower.resume();
  }

  /** Handles every outcome of an append but an acknowledgement. */
  #refused(follower: Progress, response: ReplicaResponse | undefined, nowMs: number): void {
    const isInSync = follower.state === "inSync";
    follower.requireAppend();
    switch (response?.type) {
      case "missing":
        if (!isInSync) this.#startSnapshot(follower, nowMs);
        else if (response.version >= this.assignment.version) this.#propose("lost", follower);
        return;
      case "needsHistory":
        return follower.requireHistory();
      case "diverged":
        return this.#diverged(follower, response.committed, nowMs);
      case "ahead":
        // A member without a session cannot lead, so it is demoted unless it gets one in time.
        if (!isInSync || follower.isDown) return;
        follower.responded();
        return this.#propose("yield", follower);
    }
  }

  /** @param wasInSync Whether the follower was in sync when the append was sent. */
  #acknowledged(follower: Progress, wasInSync: boolean, ack: Ack, nowMs: number): void {
    const { version } = this.assignment;
    const { matchIndex, commitIndex, isComplete, handoffVersion = version } = ack;
    const isInSync = follower.state === "inSync";
    const isTooFarBehind = matchIndex === undefined && !this.#replica.log.reaches(commitIndex);
    follower.responded();
    // Its disk has lost changes that it had acknowledged.
    if (isTooFarBehind && isInSync && wasInSync) return this.#propose("lost", follower);
    if (isTooFarBehind || !follower.hasExpectedSnapshot(ack)) {
      return this.#startSnapshot(follower, nowMs);
    }
    if (matchIndex === undefined) return follower.rejected(commitIndex);
    follower.accepted(matchIndex, isComplete);
    if (!isComplete) return this.#startSnapshot(follower, nowMs);
    if (isInSync || wasInSync || handoffVersion < version) return;
    this.#promote(follower, matchIndex);
  }

  /** Makes commits wait for a follower that has caught up, and then proposes its promotion. */
  #promote(follower: Progress, acknowledgedIndex: number): void {
    const { log, database } = this.#replica;
    if (acknowledgedIndex >= log.commitIndex) follower.startPromotion();
    // The database must never be ahead of a possible leader.
    if (follower.matchIndex < (database?.offeredIndex ?? 0)) return;
    if (follower.state === "promoting" && follower.matchIndex >= log.commitIndex) {
      this.#propose("promote", follower);
    }
  }

  /** Lets commits advance at half the speed of a follower that catches up, and holds them for its last append. */
  #pace(follower: Progress, append: Append, ack: Ack, nowMs: number): void {
    const { log } = this.#replica;
    const { version } = this.assignment;
    const { matchIndex, isComplete, handoffVersion = version } = ack;
    if (follower.state === "inSync" || follower.isDown || matchIndex === undefined) return;
    if (matchIndex !== follower.sentIndex || matchIndex >= log.commitIndex) return;
    if (!log.reaches(matchIndex)) return;
    // The log is retained for as long as the transfer lasts.
    if (isComplete && follower.transfer !== undefined && follower.matchIndex === matchIndex) {
      follower.setTransferDeadline(nowMs + SNAPSHOT_TIMEOUT_MS);
    }
    if (matchIndex + log.after(matchIndex, MAX_APPEND_BYTES).length < log.commitIndex) {
      follower.limitCommits(log.commitIndex + Math.floor(append.changes.length / 2));
    } else if (isComplete && handoffVersion >= version) follower.limitCommits(log.commitIndex);
  }

  /** The later commit wins. Once this epoch has committed a change, that is always the leader's. */
  #diverged(follower: Progress, committed: Mark, nowMs: number): void {
    const { log } = this.#replica;
    follower.responded();
    follower.diverged();
    if (follower.state !== "inSync") return this.#startSnapshot(follower, nowMs);
    const isAhead = compareMarks(committed, log.markAt(log.commitIndex)) > 0;
    this.#propose(isAhead ? "yield" : "lost", follower);
  }

  /** Demotes followers that missed the acknowledgement deadline. */
  #checkFollowers(nowMs: number): void {
    if (this.#replica.isUncompared) return;
    for (const follower of this.#followers.all) {
      if (follower.waitingSinceMs === undefined) continue;
      // A member that is down has been unreachable for a lease already, or has closed. After a
      // restart of all members it may be starting too, with a newer disk.
      const isOverdue = follower.isDown && this.#replica.loadedEnd === undefined;
      if (nowMs - follower.waitingSinceMs <= this.#ackTimeoutMs && !isOverdue) continue;
      if (follower.state === "inSync") {
        if (this.#mayDemote(follower)) this.#propose("demote", follower);
      } else if (follower.state === "promoting") this.#propose("invalidate", follower);
    }
  }

  #mayDemote(follower: Progress): boolean {
    const { inSync, down, minInSync } = this.assignment;
    const remaining = inSync.filter((id) => id !== follower.id && !down.includes(id));
    return remaining.length >= minInSync;
  }

  /** Never empties a replica that is in sync, or may be by now. */
  #startSnapshot(follower: Progress, nowMs: number): void {
    if (follower.state !== "lagging" || follower.isTransferring(nowMs)) return;
    if (this.#replica.isUncompared) return;
    const { log, timeMs, pinnedBytes: bytes, timelines, lastWrite } = this.#replica;
    const snapshot = this.#followers.nextSnapshotId();
    follower.startTransfer({ snapshot, untilMs: nowMs + SNAPSHOT_TIMEOUT_MS }, log.commitIndex);
    const from = log.markAt(log.commitIndex);
    this.#emit({
      type: "snapshot",
      to: follower.id,
      epoch: this.assignment.epoch,
      snapshot,
      from,
      timeMs,
      bytes,
      ...(this.#replica.database && { persistedIndex: this.#replica.persistedIndex }),
      ...(this.#sendsTimelines && { timelines, lastWrite }),
    });
  }

  #propose(type: Proposal["type"], { id }: Progress): void {
    this.#emit({ type, replica: id, version: this.assignment.version });
  }
}
