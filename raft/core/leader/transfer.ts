/**
 * Leadership transfer (thesis §3.10).
 *
 * @module
 */
import type { NodeId } from "../entry.ts";
import { isVoter } from "../group/config.ts";
import { endTransfer, type TransferEndReason } from "../role.ts";
import type { RaftState } from "../state.ts";
import { autoLeaveJoint } from "./committing.ts";
import { sendAppend } from "./sending.ts";

/** Starts a transfer to the given voter, or by default the most up-to-date one. */
export function beginTransfer(s: RaftState, target: NodeId | undefined): void {
  const ended = (ok: boolean, reason: TransferEndReason) =>
    s.outbox.push({ type: "transferEnded", ok, reason });
  if (s.role !== "leader") return ended(false, "notLeader");
  if (target === s.id) return ended(true, "");
  const to = target ?? mostCaughtUp(s);
  if (to === undefined || !isVoter(s.configs.latest.config, to)) return ended(false, "noTarget");
  // A repeated request must not extend the deadline.
  if (s.transfer?.to === to) return;
  if (s.transfer !== undefined) endTransfer(s, false, "replaced");
  s.transfer = { to, deadline: s.now + s.settings.electionTimeoutMs, timeoutNowSent: false };
  maybeSendTimeoutNow(s);
  const p = s.tracker.of(to)!;
  if (!s.transfer.timeoutNowSent && p.state !== "snapshot") {
    p.paused = false;
    sendAppend(s, p, true);
  }
}

function mostCaughtUp(s: RaftState): NodeId | undefined {
  const { config } = s.configs.latest;
  let best: NodeId | undefined;
  let match = -1;
  for (const p of s.tracker.peers) {
    const isFresh = s.now - p.contactAt < s.settings.electionTimeoutMs;
    if (isFresh && p.match > match && isVoter(config, p.id)) {
      best = p.id;
      match = p.match;
    }
  }
  return best;
}

/** Sends TimeoutNow once the transfer target's log is up to date. */
export function maybeSendTimeoutNow(s: RaftState): void {
  const { transfer } = s;
  if (transfer === undefined || transfer.timeoutNowSent || s.role !== "leader") return;
  if (s.tracker.of(transfer.to)?.match !== s.log.last) return;
  transfer.timeoutNowSent = true;
  // TimeoutNow may be delayed, so leases are unsafe for the rest of this term.
  s.reads.lease.end();
  s.outbox.send({ type: "timeoutNow", from: s.id, to: transfer.to, term: s.term });
}

/** Aborts a timed-out transfer, so that proposals are accepted again. */
export function expireTransfer(s: RaftState): void {
  endTransfer(s, false, "timeout");
  autoLeaveJoint(s);
}
