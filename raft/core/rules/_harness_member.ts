/**
 * One member as the tests of the rules have it: a core, a disk that writes when told, and a state machine.
 *
 * @module
 */
import type { RaftEffect, Recovered } from "../contract.ts";
import { RaftCore } from "../core.ts";
import type { Entry, HardState, Index, NodeId, SnapshotMeta } from "../entry.ts";

type Persist = Extract<RaftEffect, { type: "persist" }>;

/** The durable state. */
export class Disk {
  /** Term, vote, commit. */
  hard: HardState;
  /** The log, durable. */
  entries: Entry[];
  /** The mark of the latest snapshot. */
  snapshot: SnapshotMeta | undefined;
  /** Snapshots in the store: their state machines. */
  readonly store: Map<string, { meta: SnapshotMeta; state: readonly Entry[] }>;

  /** Begins with a state. */
  constructor(recovered: Recovered, store: Disk["store"] = new Map()) {
    this.store = store;
    this.hard = recovered.hardState;
    this.entries = [...recovered.entries];
    this.snapshot = recovered.snapshot;
  }

  /** Makes a write durable. */
  write(effect: Persist): void {
    if (effect.resetLog) this.entries = [];
    if (effect.truncateFrom !== undefined) this.#cut(effect.truncateFrom);
    const first = effect.entries[0];
    if (first !== undefined) {
      const next = (this.entries.at(-1)?.index ?? this.snapshot?.index ?? 0) + 1;
      if (first.index !== next) throw new Error(`A write of ${first.index} where ${next} is next`);
      this.entries.push(...effect.entries);
    }
    if (effect.hardState !== undefined) this.hard = effect.hardState;
    if (effect.snapshot !== undefined) this.snapshot = effect.snapshot;
  }

  /** The log up to `through` is not needed. */
  compact(through: Index): void {
    this.entries = this.entries.filter((entry) => entry.index > through);
  }

  /** The state recovered at startup. */
  recover(): Recovered {
    return { hardState: this.hard, entries: [...this.entries], snapshot: this.snapshot };
  }

  #cut(from: Index): void {
    this.entries = this.entries.filter((entry) => entry.index < from);
  }
}

/** One member: its core, its disk, its state machine. */
export class Member {
  readonly id: NodeId;
  readonly disk: Disk;
  core: RaftCore;
  /** Whether it runs. */
  isUp = true;
  /** The disk once all writes complete: the core's log, apart from compaction. */
  written: Disk;
  /** Writes that are not durable, and what waits behind each. */
  writes: { effect: Persist; then: readonly RaftEffect[] }[] = [];
  /** The state machine's contents, in order. */
  applied: Entry[] = [];
  /** Handed out, not yet applied. */
  applying: Entry[] = [];
  /** All effects so far that are no sends, writes or applies. */
  events: RaftEffect[] = [];

  /** Starts. */
  constructor(id: NodeId, disk: Disk, core: RaftCore) {
    this.id = id;
    this.disk = disk;
    this.written = new Disk(disk.recover(), disk.store);
    this.core = core;
  }
}
