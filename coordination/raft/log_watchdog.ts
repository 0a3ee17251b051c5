import type { RaftNode } from "../../raft/mod.ts";
import type { Outcome } from "../core/commands.ts";
import { ExpiryTracker } from "../core/sessions/session_expiry.ts";

const MIN_HUNG_MS = 5_000;

/**
 * Detects a Raft log whose disk hangs. Its node keeps answering and sending heartbeats, but applies
 * no commit, so its member would never learn that it must hand off.
 */
export class LogWatchdog {
  readonly node: RaftNode<Outcome>;
  readonly #pending: ExpiryTracker<number>;

  constructor(node: RaftNode<Outcome>, leaseMs: number, nowMs: number) {
    this.node = node;
    this.#pending = new ExpiryTracker(Math.max(MIN_HUNG_MS, leaseMs), leaseMs / 2, nowMs);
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
