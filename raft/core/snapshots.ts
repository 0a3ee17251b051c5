/**
 * Snapshot installation and log compaction (§7).
 *
 * @module
 */
import { assert } from "../../kit/pure/assert.ts";
import type { Index, SnapshotMeta } from "./entry.ts";
import { acknowledge, commitThrough } from "./following.ts";
import type { SnapshotMessage } from "./message.ts";
import type { RaftState } from "./state.ts";

/**
 * Installs a durably received snapshot, unless it is stale or the log already covers it.
 *
 * Its configuration may omit this node, which then cannot campaign. Leaders send snapshots only to
 * members, so a later entry adds the node. Rejecting the snapshot would keep the node from ever
 * reaching that entry.
 */
export function receiveSnapshot(s: RaftState, m: SnapshotMessage): void {
  const { meta } = m;
  if (meta.index <= s.commit) {
    acknowledge(s, m.from, s.commit);
    return;
  }
  if (s.log.term(meta.index) === meta.term) {
    commitThrough(s, meta.index);
    acknowledge(s, m.from, meta.index);
    return;
  }
  assert(s.role === "follower", "only a follower installs a snapshot");
  assert(meta.index > s.applying, "a snapshot never moves the state machine back");
  s.log.reset(meta, s.commit);
  s.configs.reset({ index: meta.configIndex, config: meta.config });
  s.commit = meta.index;
  s.snapshot = meta;
  s.restoring = meta;
  s.applying = meta.index;
  s.pages.length = 0;
  s.applyingBytes = 0;
  s.backlog.bytes = 0;
  s.outbox.mark(meta, true);
  s.outbox.pushDurable({ type: "restore", meta });
  acknowledge(s, m.from, meta.index);
}

/** Records that the state machine has restored a snapshot. */
export function restored(s: RaftState, index: Index): void {
  if (s.restoring?.index !== index) return;
  s.restoring = undefined;
  s.applied = index;
}

/**
 * Compacts the log behind a durable local snapshot, keeping trailing entries for slow followers.
 *
 * @throws {RangeError} When its index is unapplied or its term differs. The state is unchanged.
 */
export function snapshotTaken(s: RaftState, meta: SnapshotMeta): void {
  const { log, settings } = s;
  if (meta.index <= (s.snapshot?.index ?? 0) || s.restoring !== undefined) return;
  if (meta.index > s.applied || log.term(meta.index) !== meta.term) {
    throw new RangeError(
      `Cannot take a snapshot as its index and term must match an applied entry: current value is ${meta.index}`,
    );
  }
  s.snapshot = meta;
  s.outbox.mark(meta, false);
  let through = meta.index;
  let bytes = 0;
  for (; through > log.offset && meta.index - through < settings.trailingEntries; through--) {
    bytes += log.entry(through)!.data.length;
    if (bytes > settings.trailingBytes) break;
  }
  s.configs.compact(meta.index);
  if (through <= log.offset) return;
  assert(through <= meta.index, "a snapshot covers every compacted entry");
  log.compact(through);
  s.outbox.pushDurable({ type: "compact", through });
}
