/**
 * Advances the leader's commit index (§5.4.2; thesis §4). A configuration changes the quorum on
 * append, and may therefore commit earlier entries.
 *
 * @module
 */
import { assert } from "../../../kit/pure/assert.ts";
import type { ClusterConfig } from "../entry.ts";
import { encodeConfig, isJoint, isVoter } from "../group/config.ts";
import { afterLeaveJoint } from "../group/config_change.ts";
import { becomeFollower, endTransfer } from "../role.ts";
import { appendToLog, hasCommittedInTerm, type RaftState } from "../state.ts";
import { beginEarlyReads, confirmReads } from "./read_index.ts";
import { broadcastAppend, broadcastCommit, sendAppend } from "./sending.ts";

/**
 * Commits entries that are durable on a quorum. Only entries of the current term are counted;
 * earlier ones commit indirectly (§5.4.2, Figure 8).
 *
 * @returns Whether the commit index grew.
 */
export function advanceCommit(s: RaftState): boolean {
  if (s.role !== "leader") return false;
  const index = s.tracker.quorum("match");
  if (index <= s.commit || s.log.term(index) !== s.term) return false;
  s.commit = index;
  beginEarlyReads(s);
  const { latest } = s.configs;
  if (latest.index <= index && !isVoter(latest.config, s.id)) {
    // The leader is no longer a voter: announce the commit, then step down (thesis §4.2.2).
    broadcastCommit(s);
    for (const p of s.tracker.peers) if (p.sentCommit < index) sendAppend(s, p, true);
    becomeFollower(s, s.term, undefined);
    return true;
  }
  autoLeaveJoint(s);
  return true;
}

/**
 * Leaves a committed `autoLeave` configuration, once the leader has committed an entry in its term
 * and no transfer is in progress.
 */
export function autoLeaveJoint(s: RaftState): void {
  const { latest } = s.configs;
  if (s.role !== "leader" || s.transfer !== undefined || !hasCommittedInTerm(s)) return;
  if (!latest.config.autoLeave || !isJoint(latest.config) || latest.index > s.commit) return;
  const config = afterLeaveJoint(latest.config);
  appendConfig(s, config, encodeConfig(config));
}

/** Appends a configuration, which takes effect immediately (thesis §4.1). */
export function appendConfig(s: RaftState, config: ClusterConfig, data: Uint8Array): void {
  assert(s.configs.latest.index <= s.commit, "one configuration change is pending at most");
  assert(hasCommittedInTerm(s), "a leader commits in its term before it reconfigures");
  const index = s.log.last + 1;
  appendToLog(s, [{ index, term: s.term, kind: "config", data }]);
  s.configs.push({ index, config });
  s.tracker.adopt(config, index, index, s.now, s.now + 10 * s.settings.electionTimeoutMs);
  // The previous quorum's lease is no longer valid.
  s.reads.lease.drop();
  const { transfer } = s;
  if (transfer !== undefined && !isVoter(config, transfer.to)) endTransfer(s, false, "noTarget");
  // The quorum may have shrunk, and new members need their first append.
  const advanced = advanceCommit(s);
  if (s.role !== "leader") return;
  if (advanced) broadcastCommit(s);
  else broadcastAppend(s);
  confirmReads(s);
}
