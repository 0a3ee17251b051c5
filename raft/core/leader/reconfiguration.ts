import type { ConfigChange, RejectReason } from "../contract.ts";
import type { Index } from "../entry.ts";
import { encodeConfig } from "../group/config.ts";
import { changedConfig } from "../group/config_change.ts";
import { hasCommittedInTerm, type RaftState } from "../state.ts";
import { appendConfig } from "./committing.ts";

/** Appends or rejects a configuration change (§6; thesis §4). */
export function changeConfig(
  s: RaftState,
  proposal: number,
  change: ConfigChange,
  expectedConfigIndex: Index | undefined,
): void {
  const reject = (reason: RejectReason, detail: string) =>
    s.outbox.reject(proposal, reason, detail, s.leader);
  if (s.role !== "leader") return reject("notLeader", "");
  if (s.transfer !== undefined) return reject("transferring", "");
  const { latest } = s.configs;
  if (expectedConfigIndex !== undefined && expectedConfigIndex !== latest.index) {
    return reject("configChanged", `the latest configuration is at index ${latest.index}`);
  }
  if (latest.index > s.commit) {
    return reject("configPending", `the change at ${latest.index} is not committed`);
  }
  if (!hasCommittedInTerm(s)) {
    return reject("configPending", "the leader has not committed an entry in its term yet");
  }
  const result = changedConfig(latest.config, change);
  if (!result.ok) return reject("configIllegal", result.detail);
  const data = encodeConfig(result.config);
  if (data.length > s.settings.maxEntryBytes) {
    return reject("tooLarge", `the configuration takes ${data.length} bytes`);
  }
  s.outbox.push({ type: "proposed", proposal, firstIndex: s.log.last + 1, term: s.term });
  appendConfig(s, result.config, data);
}
