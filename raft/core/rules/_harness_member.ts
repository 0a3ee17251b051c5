// @ts-nocheck: test code
/**
 * A test member: a core, a manually flushed disk and a state machine.
 *
 * @module
 */
import type { RaftEffect, Recovered } from "../contract.ts";
import { RaftCore } from "../core.ts";
import type { Entry, HardState, Index, NodeId, SnapshotMeta } from "../entry.ts";

type Persist = Extract<RaftEffect, { type: "persist" }>;

/** The durable state. */
export class Disk {
  hard: HardState;
  entries: Entry[];
  /** The mark of the latest snapshot. */
  snapshot: SnapshotMeta | undefined;
  /** The stored snapshots and their contents. */
  readonly store: Map<string, { meta: SnapshotMeta; state: readonly Entry[] }>;

  constructor(recovered: Recovered, store: Disk["store"] = new Map()) {
    this.store = store;
    this.hard = recovered.hardState;
    this.entries = [...recovered.entries];
    this.snapshot = recovered.snapshot;
  }

  /** Makes a write durable. */
  write(effect: Persist): void {
    if (effect.resetLog) this.entries = [];
    if (effect.truncateFrom !== undefined) this.#truncate(effect.truncateFrom);
    const first = effect.entries[0];
    if (first !== undefined) {
      const next = (this.entries.at(-1)?.index ?? this.snapshot?.index ?? 0) + 1;
      if (first.index !== next) throw new Error(`Write at ${first.index}, expected ${next}`);
      this.entries.push(...effect.entries);
    }
    if (effect.hardState !== undefined) this.hard = effect.hardState;
    if (effect.snapshot !== undefined) this.snapshot = effect.snapshot;
  }

  compact(through: Index): void {
    this.entries = this.entries.filter((entry) => entry.index > through);
  }

  /** The state recovered at startup. */
  recover(): Recovered {
    return { hardState: this.hard, entries: [...this.entries], snapshot: this.snapshot };
  }

  #truncate(from: Index): void {
    this.entries = this.entries.filter((entry) => entry.index < from);
  }
}

export class Member {
  readonly id: NodeId;
  readonly disk: Disk;
  core: RaftCore;
  isUp = true;
  /** The disk once all writes complete: the core's log, apart from compaction. */
  written: Disk;
  /** In-flight writes and the effects that wait for each. */
  writes: { effect: Persist; then: readonly RaftEffect[] }[] = [];
  /** The state machine's contents, in order. */
  applied: Entry[] = [];
  /** Entries emitted but not yet applied. */
  applying: Entry[] = [];
  /** All effects other than sends, writes and applies. */
  events: RaftEffect[] = [];

  constructor(id: NodeId, disk: Disk, core: RaftCore) {
    this.id = id;
    this.disk = disk;
    this.written = new Disk(disk.recover(), disk.store);
    this.core = core;
  }
}
