import { assert } from "../../kit/pure/assert.ts";
import type { Index } from "./entry.ts";
import type { RaftState } from "./state.ts";

/** The invariants that hold after every step. Each takes constant time. */
export function assertStep(s: RaftState, commitBefore: Index): void {
  const { offset, durable, last, lastTerm } = s.log;
  assert(s.commit >= commitBefore, "the commit index never decreases");
  assert(s.commit <= last, "the log contains every committed entry");
  assert(durable <= last, "the durable index is within the log");
  assert(s.applied <= s.applying && s.applying <= s.commit, "only committed entries are applied");
  assert(offset <= s.applying, "compaction keeps the entries that are not applied");
  assert(lastTerm <= s.term, "no entry is from a future term");
  assert(s.configs.latest.index <= last, "the active configuration is in the log");
  assert((s.role === "leader") === (s.leader === s.id), "only a leader names itself as leader");
  if (s.role !== "leader") return;
  assert(s.votedFor === s.id, "a leader has voted for itself");
  assert(lastTerm === s.term, "a leader's log ends in its term");
  if (s.commit === commitBefore) return;
  assert(s.log.term(s.commit) === s.term, "a leader commits only by an entry of its term");
  assert((s.tracker.of(s.id)?.match ?? 0) <= durable, "a leader counts only its durable entries");
}
