import type { KeyHash } from "../../table/hash.ts";
import { type Change, compareMarks, expiresAtMsOf, type Mark, resultOf } from "../change.ts";
import { ChangeLog } from "./change_log.ts";
import { DeduplicationTable } from "./deduplication.ts";
import { DirtyKeys } from "./dirty_keys.ts";
import { Entries } from "./entries.ts";
import {
  type Ack,
  type Append,
  compareSnapshots,
  type ReplicaRequest,
  type ReplicaResponse,
  type SnapshotChunk,
  type SnapshotId,
  type SnapshotStart,
} from "../replication/messages.ts";
import type { Followers } from "../replication/progress.ts";
import { beginRecord, packChange, type ReplicaRecord, unpackChange } from "./records.ts";
import {
  findFork,
  type Fork,
  sharedIndexOf,
  type Timeline,
  timelineOf,
  timelinesUpTo,
  withTimeline,
} from "../replication/timelines.ts";
import type { Usage } from "../memory/usage.ts";

/** A database for which a leader's commits wait. */
export interface CommitGate {
  /** The database has no change after this position. */
  readonly offeredIndex: number;
  /** Takes the position that all in-sync replicas have, and returns the one that may be committed. */
  limit(replicatedIndex: number): number;
}

/** One member's replica of a partition, and the follower's side of replication. */
export class Replica {
  /** The highest leader epoch seen; requests from older epochs are rejected. */
  epoch: number = 0;
  /** The logical time of the last committed change. */
  timeMs: number = 0;
  /** False during a snapshot transfer. */
  isComplete: boolean;
  /** True from {@link markLoaded} until another in-sync replica has shown that the log lacks no acknowledged write. */
  isUncompared: boolean = false;
  /** The end of the log while it was uncompared. A leader keeps it until its first commit, to compare with every follower. */
  loadedEnd: Mark | undefined;
  snapshot: SnapshotId = [0, 0];
  /** Of the whole log, oldest first. */
  timelines: readonly Timeline[] = [];
  /** The epoch whose leader's history it was last compared with. It is not persisted, as a disk may go back in time. */
  comparedEpoch: number = 0;
  /**
   * Whether its member has been without a lease, or has become a new incarnation, since its last
   * timeline began. A restored cluster state may list it as in sync, although it has missed writes.
   */
  mayBeOutdated: boolean = false;
  readonly log: ChangeLog;
  readonly entries: Entries;
  readonly deduplication: DeduplicationTable;
  /** Progress from when this replica last led. It is not persisted: the next process gets a new epoch. */
  followers: Followers | undefined;
  /** Receives every transition, with persistence. */
  persist: ((record: ReplicaRecord) => void) | undefined;
  /** With persistence: performs the truncation from a position on. `fork` is unknown if the leader has sent no timelines. */
  guardTruncation:
    | ((position: number, fork: Fork | undefined, truncate: () => void) => void)
    | undefined;
  /** With a database: set for each epoch in which this replica leads. */
  database: CommitGate | undefined;
  /** With a database: no later committed change needs to be in it. */
  persistedIndex: number = 0;
  readonly #usage: Usage;
  readonly #partition: number;
  readonly #chunks = new Set<number>();
  #chunkCount = Infinity;
  /** The snapshot is consistent once the changes up to here are applied over it. */
  #consistentIndex = 0;
  /** The epoch whose leader has found all its commits in this log. It is not persisted, as a disk may go back in time. */
  #checkedEpoch = 0;
  /** Where the log parts from that of {@link epoch}'s leader, until a truncation has removed what is beyond. */
  #fork: Fork | undefined;
  /** From this position on, the log is on another timeline than that leader's. */
  #foreignIndex = Infinity;
  /** The epoch in which the log was compared after its load. */
  #firstEpoch = 0;
  #lastWriteIndex = 0;
  #lastWriteEpoch = 0;
  #dirtyKeys: DirtyKeys | undefined;

  /** @param isComplete True for a partition that has no data yet. */
  constructor(isComplete: boolean, usage: Usage, hash: KeyHash, partition: number = 0) {
    this.isComplete = isComplete;
    this.#usage = usage;
    this.#partition = partition;
    this.log = new ChangeLog(usage);
    this.entries = new Entries(usage, hash, partition);
    this.deduplication = new DeduplicationTable(usage, hash);
  }

  /** The bytes that eviction cannot free. */
  get pinnedBytes(): number {
    return this.entries.pinnedBytes + this.deduplication.bytes;
  }

  /** The last committed change that has writes. Files of earlier releases tell only an upper bound. */
  get lastWrite(): Mark {
    return { position: this.#lastWriteIndex, epoch: this.#lastWriteEpoch };
  }

  /** Notes that the log is what a disk had, which may have lost its end or gone back in time. */
  markLoaded(): void {
    this.isUncompared = true;
    this.loadedEnd = this.log.markAt(this.log.lastIndex);
  }

  /** Notes that another in-sync replica has the same log, or that there is none. */
  markCompared(epoch: number): void {
    if (this.isUncompared) this.#firstEpoch = epoch;
    this.isUncompared = false;
  }

  /** Whether nothing has committed since the log was loaded, so that a later log can still replace it. */
  get isProvisional(): boolean {
    const { log } = this;
    return this.isUncompared || log.epochAt(log.commitIndex)! < this.#firstEpoch;
  }

  /** Whether the log is a prefix of that of an epoch's leader, with all that was committed when it last checked. */
  isConfirmedIn(epoch: number): boolean {
    const { log } = this;
    const isChecked = this.#checkedEpoch === epoch || this.followers?.epoch === epoch;
    return isChecked && this.isComplete && this.epoch === epoch &&
      log.epochAt(log.commitIndex) === epoch;
  }

  /** Whether a change that is not known to be committed writes the key. */
  isDirty(key: string): boolean {
    return (this.#dirtyKeys ??= new DirtyKeys(this.log)).has(key);
  }

  /** Whether any key with a prefix {@link isDirty}. */
  hasDirtyKeys(prefix: string): boolean {
    const { log } = this;
    for (let position = log.lastIndex; position > log.commitIndex; position--) {
      for (const write of log.at(position)!.writes) if (write[0].startsWith(prefix)) return true;
    }
    return false;
  }

  /** Handles a leader's request. The response may be sent once all records are synced. */
  step(request: ReplicaRequest): ReplicaResponse {
    this.#endQuiet();
    if (request.type === "chunk") return this.#addChunk(request);
    if (request.epoch < this.epoch) return { type: "fenced", epoch: this.epoch };
    return request.type === "append" ? this.#append(request) : this.#startSnapshot(request);
  }

  /** Rejects leaders of earlier epochs from now on. */
  fence(epoch: number): void {
    if (epoch > this.epoch) this.apply(["reign", epoch]);
  }

  put(change: Change): void {
    this.#endQuiet();
    if (change.position <= this.log.lastIndex) {
      this.#dirtyKeys = undefined;
      this.#forgetHistoryFrom(change.position);
    }
    this.log.put(change);
    const timeline = change.writes.length === 0 ? timelineOf(change) : undefined;
    if (timeline !== undefined) {
      this.timelines = withTimeline(this.timelines, timeline);
      this.mayBeOutdated = false;
    }
    const { readers } = this.#usage;
    if (readers !== undefined) { for (const write of change.writes) readers.invalidate(write[0]); }
    this.persist?.(["change", packChange(change)]);
  }

  /** Applies the changes up to a position, which makes them readable. */
  commit(position: number): void {
    const { log, entries } = this;
    const end = Math.min(position, log.lastIndex);
    if (end <= log.commitIndex) return;
    if (!this.isUncompared) this.loadedEnd = undefined;
    while (log.commitIndex < end) {
      const change = log.commitNext();
      this.timeMs = change.timeMs;
      if (this.#usage.persistence?.covers(change)) this.persistedIndex = change.position;
      if (change.writes.length > 0) this.#wrote(change);
      for (const write of change.writes) {
        entries.apply(write[0], write[1], change.position, expiresAtMsOf(write));
      }
      if (change.request !== undefined) {
        this.deduplication.add(change.request, resultOf(change), change.timeMs);
      }
    }
    this.#dirtyKeys?.trim();
    this.persist?.(["done", end]);
  }

  /** Learns from a client that a change is committed, and returns whether it is applied here. Logs that share a change share all before it. */
  learnCommit({ position, epoch }: Mark): boolean {
    const { log } = this;
    if (position >= this.#foreignIndex) return false;
    if (!this.isComplete || log.epochAt(Math.max(position, log.commitIndex)) !== epoch) {
      return false;
    }
    this.commit(position);
    return true;
  }

  /** Performs a transition, for the first time or in a replay. */
  apply(record: ReplicaRecord): void {
    this.#endQuiet();
    switch (record[0]) {
      case "change":
        return this.put(unpackChange(record[1]));
      case "done":
        return this.commit(record[1]);
      case "begin": {
        const { 1: from, 2: timeMs, 3: snapshot, 4: history } = record;
        this.clear({ position: from.position, epoch: from.reign });
        this.timeMs = timeMs;
        this.snapshot = snapshot;
        if (history === undefined) break;
        this.timelines = history.timelines;
        this.#wrote(history.lastWrite);
        break;
      }
      case "entries": {
        const { 1: entries, 2: clients } = record;
        for (const { 0: key, 1: text, 2: position, 3: expiresAtMs } of entries) {
          this.entries.apply(key, text, position, expiresAtMs);
        }
        for (const [client, requests] of clients) this.deduplication.restore(client, requests);
        break;
      }
      case "reign":
        this.epoch = record[1];
        this.#forgetFork();
        break;
      case "whole":
        this.isComplete = true;
    }
    this.persist?.(record);
  }

  /** Frees all data. The log continues after `from`. */
  clear(from: Mark = { position: 0, epoch: 0 }): void {
    this.#endQuiet();
    this.isComplete = this.isUncompared = this.mayBeOutdated = false;
    this.loadedEnd = undefined;
    this.#checkedEpoch = this.comparedEpoch = this.#firstEpoch = 0;
    this.#forgetHistoryFrom(0);
    this.#wrote(from);
    this.#dirtyKeys = undefined;
    this.#usage.readers?.invalidateAll();
    this.log.reset(from);
    this.persistedIndex = from.position;
    this.entries.clear();
    this.deduplication.clear();
    this.#chunks.clear();
    this.#chunkCount = Infinity;
    this.#consistentIndex = from.position;
  }

  #wrote({ position, epoch }: Mark): void {
    this.#lastWriteIndex = position;
    this.#lastWriteEpoch = epoch;
  }

  #forgetHistoryFrom(position: number): void {
    this.timelines = timelinesUpTo(this.timelines, position - 1);
    this.#forgetFork();
  }

  #forgetFork(): void {
    this.#fork = undefined;
    this.#foreignIndex = Infinity;
  }

  #endQuiet(): void {
    this.#usage.isQuiet[this.#partition] = false;
  }

  /** Keeps the log a prefix of some leader's log. */
  #append(append: Append): ReplicaResponse {
    const { epoch, previous, changes, commitIndex } = append;
    const { log } = this;
    this.fence(epoch);
    this.#checkedEpoch = 0;
    if (epoch !== this.comparedEpoch && !this.#compareHistory(append)) {
      return { type: "diverged", committed: log.markAt(log.commitIndex) };
    }
    const committedCount = Math.min(changes.length, log.commitIndex - previous.position);
    if (this.#contradicts(committedCount > 0 ? changes[committedCount - 1]! : previous)) {
      return { type: "diverged", committed: log.markAt(log.commitIndex) };
    }
    if (this.#lacks(previous)) return this.#ack(undefined);
    if (this.#isAheadOf(append)) {
      // Commit indexes then never fall from one handoff to the next, so handoffs form no cycle.
      this.commit(Math.min(commitIndex, this.#foreignIndex - 1));
      return { type: "ahead" };
    }
    for (const change of changes) if (this.#lacks(change)) this.#accept(change);
    // Changes beyond this request may be an earlier leader's.
    const matchIndex = Math.max(log.commitIndex, previous.position + changes.length);
    if (matchIndex >= commitIndex) this.#checkedEpoch = epoch;
    if (this.loadedEnd !== undefined) this.#compare(epoch, matchIndex);
    this.#completeSnapshot();
    if (this.isComplete) this.commit(Math.min(commitIndex, matchIndex));
    return this.#ack(matchIndex);
  }

  /** Returns false if this log has commits that the leader's history lacks. */
  #compareHistory({ epoch, timelines }: Append): boolean {
    if (timelines === undefined) return true;
    const fork = findFork(this, { epoch, timelines });
    const sharedIndex = sharedIndexOf(fork);
    this.#fork = fork;
    this.#foreignIndex = sharedIndex < this.log.lastIndex ? sharedIndex + 1 : Infinity;
    if (sharedIndex < this.log.commitIndex) return false;
    this.comparedEpoch = epoch;
    return true;
  }

  #accept(change: Change): void {
    if (change.position > this.log.lastIndex || this.guardTruncation === undefined) {
      return this.put(change);
    }
    this.guardTruncation(change.position, this.#fork, () => this.put(change));
  }

  /** A leader's commit index covers the writes of its own epoch, and its first change those of earlier ones. */
  #compare(epoch: number, matchIndex: number): void {
    const { log } = this;
    if (this.#checkedEpoch === epoch && log.epochAt(matchIndex) === epoch) {
      this.markCompared(epoch);
    }
    this.loadedEnd = this.isUncompared ? log.markAt(log.lastIndex) : undefined;
  }

  /**
   * Whether a leader that has just loaded its log would overwrite writes. They may be acknowledged,
   * since followers learn of a commit after the client. Of two loaded logs the later one wins, as in
   * Raft's election restriction (§5.4.1).
   */
  #isAheadOf({ changes, commitIndex, loadedEnd }: Append): boolean {
    if (loadedEnd === undefined) return false;
    if (this.loadedEnd !== undefined && compareMarks(this.loadedEnd, loadedEnd) <= 0) return false;
    const first = changes.find((change) => this.#lacks(change));
    return first !== undefined && first.position > commitIndex &&
      this.log.after(first.position - 1, Infinity).some(({ writes }) => writes.length > 0);
  }

  #lacks({ position, epoch }: Mark): boolean {
    return position > this.log.commitIndex &&
      (position >= this.#foreignIndex || this.log.epochAt(position) !== epoch);
  }

  /** Epochs never fall along a log, so that of the commit index bounds those that were trimmed. */
  #contradicts({ position, epoch }: Mark): boolean {
    const { log } = this;
    if (position > log.commitIndex) return false;
    const own = log.epochAt(position);
    return own === undefined ? epoch > log.epochAt(log.commitIndex)! : epoch !== own;
  }

  #startSnapshot(start: SnapshotStart): Ack {
    const { epoch, snapshot, from, timeMs, persistedIndex, timelines, lastWrite = from } = start;
    if (compareSnapshots(snapshot, this.snapshot) > 0) {
      this.fence(epoch);
      const history = timelines &&
        { timelines: timelinesUpTo(timelines, from.position), lastWrite };
      this.apply(beginRecord(from, timeMs, snapshot, history));
      if (history !== undefined) this.comparedEpoch = epoch;
      this.persistedIndex = persistedIndex ?? from.position;
    }
    return this.#ack(undefined);
  }

  #addChunk({ snapshot, index, isLast, commitIndex, entries, clients }: SnapshotChunk): Ack {
    if (
      compareSnapshots(snapshot, this.snapshot) !== 0 || this.isComplete || this.#chunks.has(index)
    ) {
      return this.#ack(undefined);
    }
    this.#chunks.add(index);
    if (isLast) this.#chunkCount = index + 1;
    this.#consistentIndex = Math.max(this.#consistentIndex, commitIndex);
    this.apply(["entries", entries, clients]);
    this.#completeSnapshot();
    return this.#ack(undefined);
  }

  #completeSnapshot(): void {
    if (this.isComplete || this.#chunks.size < this.#chunkCount) return;
    if (this.log.lastIndex < this.#consistentIndex) return;
    this.commit(this.#consistentIndex);
    this.apply(["whole"]);
  }

  #ack(matchIndex: number | undefined): Ack {
    const { log: { commitIndex }, isComplete, snapshot } = this;
    return {
      type: "ack",
      matchIndex,
      commitIndex,
      isComplete,
      snapshot,
      handoffVersion: undefined,
    };
  }
}
