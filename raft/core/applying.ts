/**
 * Delivers committed entries to the state machine, one page at a time.
 *
 * @module
 */
import { assert } from "../../kit/pure/assert.ts";
import type { Index } from "./entry.ts";
import type { RaftState } from "./state.ts";

const entryOverheadBytes = 16;

/**
 * Emits committed, locally durable entries, so a durable state machine is never ahead of its log.
 * Pauses during a snapshot restore, and at `maxApplyingBytes` to bound memory.
 */
export function emitCommitted(s: RaftState): void {
  const limit = Math.min(s.commit, s.log.durable);
  const first = s.applying + 1;
  if (first > limit) return;
  const { backlog } = s;
  backlog.through = Math.max(backlog.through, s.applying);
  while (backlog.through < limit) {
    backlog.bytes += s.log.entry(++backlog.through)!.data.length + entryOverheadBytes;
  }
  if (s.restoring !== undefined) return;
  let { applyingBytes } = s;
  let last = s.applying;
  let bytes = 0;
  let commandBytes = 0;
  while (last < limit) {
    const entry = s.log.entry(last + 1)!;
    const size = entry.data.length + entryOverheadBytes;
    if (applyingBytes > 0 && applyingBytes + size > s.settings.maxApplyingBytes) break;
    applyingBytes += size;
    bytes += size;
    if (entry.kind === "command") commandBytes += entry.data.length;
    last++;
  }
  if (last < first) return;
  assert(last <= s.log.durable, "only durable entries are applied");
  backlog.bytes -= bytes;
  assert(last < limit || backlog.bytes === 0, "the backlog counts only entries that wait");
  s.applying = last;
  s.applyingBytes = applyingBytes;
  s.pages.push({ last, bytes, commandBytes });
  s.outbox.push({ type: "apply", entries: s.log.range(first, last) });
}

/** Records that the state machine has applied all entries through `index`. */
export function applied(s: RaftState, index: Index): void {
  if (index > s.applying || s.restoring !== undefined) return;
  if (index > s.applied) s.applied = index;
  let count = 0;
  for (; count < s.pages.length && s.pages[count]!.last <= index; count++) {
    const page = s.pages[count]!;
    s.applyingBytes -= page.bytes;
    // Entries from earlier terms were never counted, so clamp at zero.
    s.uncommittedBytes = Math.max(0, s.uncommittedBytes - page.commandBytes);
  }
  if (count === 1) s.pages.shift();
  else if (count > 0) s.pages.splice(0, count);
}
