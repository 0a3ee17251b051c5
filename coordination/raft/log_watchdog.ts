import type { RaftNode } from "../../raft/mod.ts";
import type { Outcome } from "../core/commands.ts";
import { ExpiryTracker } from "../core/sessions/session_expiry.ts";
import type { MemberId } from "../core/state.ts";
import { memberOfRaftId } from "./raft_id.ts";

const MIN_HUNG_MS = 5_000;

/**
 * Detects a Raft log that does not advance, as its disk hangs or its entries reach no majority. Its
 * node keeps answering and sending heartbeats, so no election or handoff would follow by itself.
 */
export class LogWatchdog {
  readonly node: RaftNode<Outcome>;
  readonly #pending: ExpiryTracker<number>;
  readonly #uncommitted: ExpiryTracker<number>;
  readonly #leaseMs: number;
  /** The commit index at which this node last stepped down. */
  #stuckIndex = -1;
  #patienceMs = 0;

  constructor(node: RaftNode<Outcome>, leaseMs: number, nowMs: number) {
    this.node = node;
    this.#leaseMs = leaseMs;
    this.#pending = new ExpiryTracker(Math.max(MIN_HUNG_MS, leaseMs), leaseMs / 2, nowMs);
    this.#uncommitted = new ExpiryTracker(leaseMs, leaseMs / 2, nowMs);
  }

  /**
   * Makes a leader step down whose commits have stopped, as its links may pass small packets only.
   * While it grants leases, it does so only if the voters that it cannot reach could elect another.
   * Call it several times per lease.
   *
   * @param unreachable The live members that do not respond to probes. Without a lease none are sent.
   * @returns Whether it has stepped down.
   */
  checkCommits(unreachable: readonly MemberId[], holdsLease: boolean, nowMs: number): boolean {
    const { role, lastIndex, commitIndex, config: { voters } } = this.node.status;
    const isWaiting = role === "leader" && commitIndex < lastIndex && voters.length > 2;
    if (commitIndex !== this.#stuckIndex) this.#patienceMs = 2 * this.#leaseMs;
    const cutOff = voters.filter((id) => unreachable.includes(memberOfRaftId(id)));
    let limitMs = holdsLease ? Infinity : this.#patienceMs;
    if (2 * cutOff.length > voters.length) limitMs = this.#leaseMs;
    if (this.#uncommitted.tick(isWaiting ? [commitIndex] : [], nowMs, () => limitMs).length === 0) {
      return false;
    }
    this.#stuckIndex = commitIndex;
    this.#patienceMs *= 2; // or disks that are merely slow would never commit
    this.node.stepDown();
    return true;
  }

  /**
   * The voters, if {@link checkCommits} has seen no commit for half a lease. Only Raft may have lost
   * large packets to them, and their small probes would then keep them reachable.
   */
  suspects(nowMs: number): readonly MemberId[] {
    const { commitIndex, config: { voters } } = this.node.status;
    const sinceMs = this.#uncommitted.lastContactMs(commitIndex) ?? nowMs;
    return nowMs - sinceMs >= this.#leaseMs / 2 ? voters.map(memberOfRaftId) : [];
  }

  /** Whether the log hangs. If so, this node gives up the Raft leadership. Call it several times per lease. */
  check(nowMs: number): boolean {
    const { role, durableIndex, lastIndex, commitIndex } = this.node.status;
    // A leader without which nothing commits has no successor, and can still serve reads.
    const isPending = durableIndex < (role === "leader" ? commitIndex : lastIndex);
    if (this.#pending.tick(isPending ? [durableIndex] : [], nowMs).length === 0) return false;
    if (role === "leader") this.node.transferLeadership().catch(() => {}); // the next check retries
    return true;
  }
}
