/**
 * A node whose log does not advance keeps sending heartbeats, so no election or handoff would follow
 * by itself. Call each check several times per lease.
 *
 * @module
 */
import type { Clock } from "../../../kit/clock.ts";
import { wordOf } from "../../../kit/pure/words.ts";
import type { RaftNode } from "../../../raft/mod.ts";
import type { Outcome } from "../core/commands.ts";
import { ExpiryTracker } from "../core/sessions/session_expiry.ts";
import type { MemberId } from "../core/state.ts";
import { timingOf } from "../core/timing.ts";
import { memberOfRaftId } from "./raft_id.ts";

const HUNG_LOG =
  "the disk of the Raft log does not respond, so this member leads nothing: check its volume";

/** A peer whose stream was refused dials again within this long. */
const REDIAL_MS = 15_000;

/** Remembers that the node refuses its peers' streams, as it cannot store their storage IDs. */
export class UnwritableDisk {
  readonly #clock: Clock;
  #last: { readonly cause: string; readonly untilMs: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Cause and remedy, while it lasts. */
  get problem(): string | undefined {
    if (this.#last === undefined || this.#clock.now() > this.#last.untilMs) return undefined;
    return `cannot vote, as its disk takes no writes: free space on it, or replace it (${this.#last.cause})`;
  }

  refused(error: unknown): void {
    this.#last = { cause: wordOf(error), untilMs: this.#clock.now() + REDIAL_MS };
  }
}

/** Returns the fault of a node whose disk hangs, which then gives up the Raft leadership. */
export type DiskCheck = (nowMs: number) => string | undefined;

export function diskCheck(node: RaftNode<Outcome>, leaseMs: number): DiskCheck {
  const { hungDiskMs, attemptMs } = timingOf(leaseMs);
  const pending = new ExpiryTracker<number>(hungDiskMs, attemptMs, -Infinity);
  return (nowMs) => {
    const { role, durableIndex, lastIndex, commitIndex } = node.status;
    // A leader without which nothing commits has no successor, and can still serve reads.
    const isPending = durableIndex < (role === "leader" ? commitIndex : lastIndex);
    if (pending.tick(isPending ? [durableIndex] : [], nowMs).length === 0) return undefined;
    if (role === "leader") node.transferLeadership().catch(() => {}); // the next check retries
    return HUNG_LOG;
  };
}

/**
 * Whether a leader whose commits have stopped must step down, as its links may pass small packets
 * only. While it grants leases, it must only if the voters that it cannot reach could elect another.
 * Without a lease it sends no probes, so none is `unreachable`.
 */
type CommitCheck = (
  unreachable: readonly MemberId[],
  holdsLease: boolean,
  nowMs: number,
) => boolean;

export function commitCheck(node: RaftNode<Outcome>, leaseMs: number): CommitCheck {
  const { attemptMs, failoverMs } = timingOf(leaseMs);
  const uncommitted = new ExpiryTracker<number>(leaseMs, attemptMs, -Infinity);
  let stuckIndex = -1, timeoutMs = 0;
  return (unreachable, holdsLease, nowMs) => {
    const { role, lastIndex, commitIndex, config: { voters } } = node.status;
    const isWaiting = role === "leader" && commitIndex < lastIndex && voters.length > 2;
    if (commitIndex !== stuckIndex) timeoutMs = failoverMs;
    const cutOff = voters.filter((id) => unreachable.includes(memberOfRaftId(id)));
    const limitMs = 2 * cutOff.length > voters.length ? leaseMs : holdsLease ? Infinity : timeoutMs;
    const expired = uncommitted.tick(isWaiting ? [commitIndex] : [], nowMs, () => limitMs);
    if (expired.length === 0) return false;
    stuckIndex = commitIndex;
    timeoutMs *= 2; // or disks that are merely slow would never commit
    return true;
  };
}
