/**
 * A leader's view of its followers. Each follower has a {@link FollowerState}, which decides whether
 * commits wait for it, and a {@link Flow}, which decides whether an append may be sent to it. Only
 * the methods of {@link Progress} change either.
 *
 * ```text
 *            startPromotion               assign: listed as in sync
 * lagging ──────────────────▶ promoting ────────────────────────────▶ inSync
 *    ▲ ▲   assign: new version    │                                     │
 *    │ └──────────────────────────┘        assign: listed as lagging    │
 *    └──────────────────────────────────────────────────────────────────┘
 *
 *          sent               settle: no progress
 * ready ◀────────▶ inFlight ──────────────────────▶ paused
 *  ▲ │    settle                 skip               ▲ │
 *  │ └──────────────────────────────────────────────┘ │
 *  └───────────────────── resume ─────────────────────┘
 * ```
 *
 * The assignment is authoritative, so it can list a follower as in sync from any state.
 *
 * @module
 */
import { assert } from "../../../../kit/pure/assert.ts";
import {
  type Ack,
  type Assignment,
  compareSnapshots,
  type ReplicaId,
  type SnapshotId,
} from "./messages.ts";
import type { Timeline } from "./timelines.ts";
import { WriteOrder } from "../leader/write_order.ts";

/** A follower's relation to the in-sync set. */
export type FollowerState =
  /**
   * It may lack committed changes, and commits do not wait for its `matchIndex`. Only in this state
   * can a snapshot transfer start, since that empties the replica.
   */
  | "lagging"
  /**
   * It has reached the commit index, and commits wait for it. The control plane may have committed
   * its promotion already, so only a new version of the assignment ends this state.
   */
  | "promoting"
  /** The assignment lists it as in sync: commits wait for it, and it may become the leader. */
  | "inSync";

/** The flow control of the appends to a follower. */
export type Flow =
  /** An append may be sent. */
  | "ready"
  /** One append awaits its response. Changes that arrive meanwhile travel together in the next. */
  | "inFlight"
  /** The last append made no progress, so the next waits for a heartbeat and not for a write. */
  | "paused";

/** A snapshot transfer. No other starts before `untilMs`. */
export interface Transfer {
  readonly snapshot: SnapshotId;
  readonly untilMs: number;
}

/** The replication progress of one follower. Other classes read its fields, and never assign them. */
export class Progress {
  readonly id: ReplicaId;
  state: FollowerState = "lagging";
  flow: Flow = "ready";
  /** Whether its member has no session. */
  isDown: boolean = false;
  /** The next append starts after this position. It is unknown until a response or a transfer. */
  sentIndex: number | undefined;
  /** Its replica is complete, and has the leader's log up to here. */
  matchIndex: number = 0;
  /** The commit index in the last append, or -1 if an append is due whatever the commit index. */
  announcedIndex: number = -1;
  /** The time since which a response is outstanding. Failed appends do not reset it. */
  waitingSinceMs: number | undefined;
  /** The latest snapshot transfer, until the follower acknowledges an append while in sync. */
  transfer: Transfer | undefined;
  /** Commits stop here until its next response, or it might never catch up with continuous writes. */
  commitLimit: number = Infinity;
  /** Whether its process has compared its replica with the leader's timelines. */
  hasHistory: boolean = false;
  #session: number | undefined;

  constructor(id: ReplicaId) {
    this.id = id;
  }

  /** The highest position that this follower permits the leader to commit. */
  get committableIndex(): number {
    if (this.state === "lagging") return this.commitLimit;
    return Math.min(this.matchIndex, this.commitLimit);
  }

  /** Applies an assignment. A promotion that was proposed for an older version cannot be committed any more. */
  assign({ inSync, down }: Assignment, isNewVersion: boolean): void {
    if (inSync.includes(this.id)) this.state = "inSync";
    else if (this.state === "inSync" || isNewVersion) this.state = "lagging";
    const isDown = down.includes(this.id);
    // Its disk may have gone back in time while it was down: the next append checks its log.
    if (this.isDown && !isDown) this.requireAppend();
    this.isDown = isDown;
    if (isDown) this.releaseCommits();
  }

  /** Makes commits wait for it. This precedes the proposal, or it could be promoted without one of them. */
  startPromotion(): void {
    assert(this.state !== "inSync", "an in-sync follower is not promoted");
    this.state = "promoting";
  }

  /** Records an append that announces `commitIndex`. */
  sent(commitIndex: number, nowMs: number): void {
    assert(this.flow === "ready", "a follower has one append in flight, and none while paused");
    this.flow = "inFlight";
    this.waitingSinceMs ??= nowMs;
    this.announcedIndex = commitIndex;
  }

  /** Treats a due append as failed, without sending it. */
  skip(nowMs: number): void {
    assert(this.flow === "ready", "only a due append is skipped");
    assert(this.state !== "inSync", "an in-sync follower is sent every append");
    this.flow = "paused";
    this.waitingSinceMs ??= nowMs;
  }

  /** Ends the append in flight, after its response or its failure. */
  settle(madeProgress: boolean): void {
    this.flow = madeProgress ? "ready" : "paused";
    this.releaseCommits();
  }

  /** Ends a pause. An append in flight stays in flight. */
  resume(): void {
    if (this.flow === "paused") this.flow = "ready";
  }

  /** Repeats the append in flight under an earlier lease, whose response goes to a closed leader. */
  restart(): void {
    // The first change of an uncompared leader is not in its log, so nothing else would make it due.
    if (this.flow === "inFlight") this.requireAppend();
    this.settle(true);
    this.responded();
  }

  /** Stops the clock of the acknowledgement deadline. */
  responded(): void {
    this.waitingSinceMs = undefined;
  }

  /** Makes an append due even if the follower lacks nothing. */
  requireAppend(): void {
    this.announcedIndex = -1;
  }

  /** A restarted follower serves no reads before an append has checked its log, and the state in which it was down may have been skipped. */
  observeSession(session: number | undefined): void {
    if (session === undefined || session === this.#session) return;
    this.#session = session;
    this.requireAppend();
    this.requireHistory();
  }

  /** Makes appends carry the leader's timelines until {@link acceptedHistory}. */
  requireHistory(): void {
    this.hasHistory = false;
  }

  /** Records the acknowledgement of an append with timelines. */
  acceptedHistory(): void {
    this.hasHistory = true;
  }

  /** Records an accepted append. It counts toward commits only once the replica is complete. */
  accepted(matchIndex: number, isComplete: boolean): void {
    this.sentIndex = Math.max(matchIndex, this.sentIndex ?? 0);
    if (!isComplete) return;
    this.matchIndex = Math.max(matchIndex, this.matchIndex);
    if (this.state === "inSync") this.transfer = undefined;
  }

  /** Records an append whose predecessor the follower lacks. The next starts at its commit index. */
  rejected(commitIndex: number): void {
    this.sentIndex = commitIndex;
    this.matchIndex = Math.min(this.matchIndex, commitIndex);
  }

  /** Records that its committed changes contradict the leader's log. */
  diverged(): void {
    this.matchIndex = 0;
  }

  /** Whether a response comes from the replica that the latest transfer built, or without one, from a complete replica. */
  hasExpectedSnapshot({ snapshot, isComplete }: Ack): boolean {
    if (this.transfer === undefined) return isComplete;
    return compareSnapshots(snapshot, this.transfer.snapshot) === 0;
  }

  /** Whether a snapshot transfer has started and not timed out. */
  isTransferring(nowMs: number): boolean {
    return this.transfer !== undefined && nowMs <= this.transfer.untilMs;
  }

  /** Records a transfer that empties the replica. Its log continues after `fromIndex`. */
  startTransfer(transfer: Transfer, fromIndex: number): void {
    assert(this.state === "lagging", "a replica that may be in sync is never emptied");
    this.transfer = transfer;
    this.sentIndex = fromIndex;
    this.matchIndex = 0;
  }

  /** Moves the timeout of the latest transfer. */
  setTransferDeadline(untilMs: number): void {
    assert(this.transfer !== undefined, "only a transfer that has started has a deadline");
    this.transfer = { snapshot: this.transfer.snapshot, untilMs };
  }

  /** Holds commits at a position until its next response, so that it can catch up. */
  limitCommits(index: number): void {
    assert(
      this.state !== "inSync" && !this.isDown,
      "only a follower that catches up paces commits",
    );
    this.commitLimit = index;
  }

  /** Ends the hold of {@link limitCommits}. */
  releaseCommits(): void {
    this.commitLimit = Infinity;
  }
}

/**
 * The followers of one leader epoch. A lease may lapse and be renewed within an epoch, while
 * promotions and snapshot transfers from before are still in flight, so this outlives the leader.
 */
export class Followers {
  readonly epoch: number;
  readonly writeOrder: WriteOrder;
  all: readonly Progress[] = [];
  /** The epoch's first change. Once it is committed, the leader knows of every commit. */
  firstIndex: number | undefined;
  /** The timeline that an uncompared leader offers with that change. */
  offeredTimeline: Timeline | undefined;
  #version = 0;
  #snapshots = 0;

  constructor(epoch: number) {
    this.writeOrder = new WriteOrder(epoch);
    this.epoch = epoch;
  }

  update(assignment: Assignment): void {
    const { version, inSync, lagging, leader } = assignment;
    this.all = [...inSync, ...lagging].filter((id) => id !== leader).map((id) => {
      const follower = this.get(id) ?? new Progress(id);
      follower.assign(assignment, version !== this.#version);
      return follower;
    });
    this.#version = version;
  }

  get(id: ReplicaId): Progress | undefined {
    for (const follower of this.all) if (follower.id === id) return follower;
  }

  nextSnapshotId(): SnapshotId {
    return [this.epoch, ++this.#snapshots];
  }
}
