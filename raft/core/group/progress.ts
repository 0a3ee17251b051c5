import { assert } from "../../../kit/pure/assert.ts";
import { RoundTripTimer } from "./round_trip_timer.ts";
import type { Index, NodeId } from "../entry.ts";
import { Inflights } from "./inflights.ts";

/**
 * A follower's replication state. `probe`: the match index is unknown, so one append is sent at a
 * time. `replicate`: appends are pipelined up to the window. `snapshot`: appends pause until a
 * snapshot is installed.
 */
export type ProgressState = "probe" | "replicate" | "snapshot";

/** The leader's view of one member. Invariant: `match < next`. */
export class Progress {
  readonly id: NodeId;
  /** In-flight appends in the `replicate` state. */
  readonly inflights: Inflights;
  /** Times appends that replicate entries, by their last index. */
  readonly appendTimer: RoundTripTimer = new RoundTripTimer();
  /** Times heartbeats, by their round. */
  readonly heartbeatTimer: RoundTripTimer = new RoundTripTimer();
  /** The highest index known to be durably replicated on the member. */
  match: Index = 0;
  /** The next index to send. */
  next: Index;
  /** See {@link ProgressState}. */
  state: ProgressState = "probe";
  /** A probe is in flight or the window is full. Cleared by progress or a heartbeat response. */
  paused = false;
  /** In the `snapshot` state, a lower bound on the snapshot's index. */
  pendingSnapshot: Index = 0;
  /** The time of the last response, or of the member's addition. */
  contactAt: number;
  /** A caught-up learner needs no heartbeat before this time. */
  skipHeartbeatsUntil: number = -Infinity;
  /** Whether the member responded or was added in this term. Required to send a snapshot. */
  isActive = false;
  /** The latest heartbeat round acknowledged. */
  ackedRound = 0;
  /** The highest commit index sent to the member. */
  sentCommit: Index = 0;
  /**
   * The index of the member's removal, or 0. Replication continues until it learns of the removal.
   */
  departedAt: Index = 0;
  /** The deadline for notifying a removed member. */
  departBy: number = Infinity;

  /** Starts in the `probe` state at `next`. */
  constructor(id: NodeId, next: Index, now: number, inflights: Inflights) {
    this.id = id;
    this.next = next;
    this.contactAt = now;
    this.inflights = inflights;
  }

  /** Probes from after `match`, or after the snapshot just installed. */
  becomeProbe(): void {
    const next = this.state === "snapshot"
      ? Math.max(this.match + 1, this.pendingSnapshot + 1)
      : this.match + 1;
    this.#reset("probe");
    this.next = next;
  }

  /** Starts pipelining appends after `match`. */
  becomeReplicate(): void {
    this.#reset("replicate");
    this.next = this.match + 1;
  }

  /** Waits for a snapshot up to at least `index`. */
  becomeSnapshot(index: Index): void {
    this.#reset("snapshot");
    this.pendingSnapshot = index;
    this.next = index + 1;
  }

  /** Whether no append may be sent. */
  get isPaused(): boolean {
    return this.state === "snapshot" || this.paused;
  }

  /** Records that `count` entries were sent, starting at `next`. */
  sent(count: number, bytes: number): void {
    if (this.state === "replicate") {
      if (count > 0) {
        assert(!this.inflights.full, "appends stay within the window");
        this.next += count;
        this.inflights.add(this.next - 1, bytes);
      }
      // A full window still allows one empty append per heartbeat response.
      this.paused = this.inflights.full;
    } else if (count > 0) this.paused = true;
  }

  /** Records a match through `index`. @returns Whether `match` advanced. */
  acknowledged(index: Index): boolean {
    if (this.next <= index) this.next = index + 1;
    if (index <= this.match) return false;
    this.match = index;
    this.paused = false;
    return true;
  }

  /**
   * Records a rejected append whose `prevIndex` was `rejected`. The logs may match at `hint`.
   *
   * @returns `false` for a stale rejection, which is ignored. `next` always stays above `match`.
   */
  rejected(rejected: Index, hint: Index): boolean {
    if (this.state === "replicate") {
      if (rejected <= this.match) return false;
      this.becomeProbe();
      return true;
    }
    if (this.state === "snapshot" || this.next - 1 !== rejected) return false;
    this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1);
    this.paused = false;
    return true;
  }

  #reset(state: ProgressState): void {
    this.state = state;
    this.paused = false;
    this.pendingSnapshot = 0;
    this.inflights.reset();
    this.appendTimer.forget();
  }
}
