/**
 * The replicas of one member: in memory and, with persistence, in its write-ahead log.
 *
 * @module
 */
import {
  deleteDurable,
  type Doubt,
  isProof,
  type Proof,
} from "../../coordination/core/deletion.ts";
import { assert } from "../../../kit/pure/assert.ts";
import type { Change } from "../core/change.ts";
import {
  hasRoomForTransfers,
  retainedBytes,
  retainedChanges,
} from "../core/memory/log_retention.ts";
import type { ReplicaId } from "../core/replication/messages.ts";
import type { WalRecord } from "../core/replica/records.ts";
import { Replica } from "../core/replica/replica.ts";
import { recordsOf } from "../core/replica/snapshot.ts";
import { type Fork, settlesChange } from "../core/replication/timelines.ts";
import { Usage } from "../core/memory/usage.ts";
import { keyHash } from "../table/hash.ts";
import { ENTRY_OVERHEAD_BYTES } from "../table/table.ts";
import type { Journal, JournalContent } from "../wal/journal.ts";
import type { Tail } from "../wal/tails.ts";

/** A replica and its place in the assignment. */
export interface LocalReplica {
  readonly id: ReplicaId;
  /** The command since which the partition has data. It changes when a lost partition starts empty. */
  readonly storedSince: number;
  /** The partition's latest recovery when the replica got its id, or 0. Releases up to 0.6.0 stored none. */
  readonly recoveryVersion: number | undefined;
  readonly replica: Replica;
  isInSync: boolean;
  /** Whether a lagging replica may ask for the changes that it missed. */
  hasLaggingPeer: boolean;
  /** Whether it has commits that its latest leader's log contradicts. */
  hasDiverged?: boolean;
  /** Where its log ended when a recovery last compared it with the others. */
  reportedIndex?: number;
  /** Where its log ended when it was last set aside. */
  asideIndex?: number | undefined;
}

const CHUNK_BYTES = 64 * 1024;

/** A leader's history has all commits of a replica. Its uncommitted changes are judged by the fork. */
export interface Placed {
  readonly fork: Fork;
}

/** Tells why a replica may be deleted, or what speaks against it. */
export type Judge = (local: LocalReplica) => Proof | Doubt | Placed;

/** The judge of a replica that is known to be an unfinished copy, and so needs no proof. */
export const UNFINISHED = (): Doubt => ({
  doubt: "a complete replica was taken for an unfinished copy",
});

/** All replicas of one member. */
export class Replicas implements JournalContent {
  readonly all: Map<number, LocalReplica> = new Map();
  readonly usage: Usage = new Usage();
  /** The cluster that they belong to; empty before there was one. */
  lineage: string = "";
  journal: Journal | undefined;
  /** The member's memory budget. */
  maxBytes: number = Infinity;
  /** The limit of the JavaScript heap, once the member has data. */
  heapLimitBytes: number = Infinity;
  #hash = keyHash("");
  #copyJournal: (why: string) => void = () => {};
  #saveTail: (tail: Tail) => void = () => {};
  #isErasing = false;

  get hasDiskFailed(): boolean {
    return this.journal?.hasFailed === true;
  }

  /** An estimate of a snapshot's size. */
  get bytes(): number {
    return this.all.values().flatMap(({ replica }) => replica.entries.tables.values()).reduce(
      (sum, { bytes, size, prefix }) =>
        sum + bytes - size * (ENTRY_OVERHEAD_BYTES - prefix.length - 16),
      0,
    );
  }

  get(partition: number): LocalReplica | undefined {
    return this.all.get(partition);
  }

  /**
   * Writes to a journal, whose records were replayed, from now on.
   *
   * @param copyJournal Sets its files aside, before it writes any later record.
   * @param saveTail Sets the end of one log aside in the same way.
   */
  attach(
    journal: Journal,
    copyJournal: (why: string) => void,
    saveTail: (tail: Tail) => void,
  ): void {
    // Each replay drops an unfinished copy again. A record of that would change the files' format,
    // although the member may yet fail to start and leave them to an earlier release.
    for (const [partition, { replica }] of this.all) {
      if (!replica.isComplete) this.#drop(partition);
    }
    this.#saveTail = saveTail;
    this.journal = journal;
    this.#copyJournal = copyJournal;
    for (const [partition, { replica }] of this.all) {
      replica.markLoaded();
      this.#persist(partition, replica);
    }
  }

  /** Whether a partition's replica is on the disk, and has data that is not set aside. */
  needsProof(partition: number): boolean {
    const local = this.all.get(partition);
    return this.journal !== undefined && local !== undefined && needsProof(local);
  }

  /** Sets a copy of all replicas aside, unless none has data that is not there yet. */
  setAside(why: string): void {
    if (this.journal === undefined || !this.all.values().some(needsProof)) return;
    this.#copyJournal(why);
    for (const local of this.all.values()) local.asideIndex = local.replica.log.lastIndex;
  }

  /**
   * Runs `act`, which drops or empties a partition's replica. One that is on the disk, and for which
   * `judge` has no proof, is set aside first.
   */
  erase<T>(partition: number, judge: Judge, act: () => T): T {
    const local = this.all.get(partition);
    if (this.journal === undefined || local === undefined) return act();
    let verdict = needsProof(local) ? judge(local) : trivialProof(local);
    if ("fork" in verdict) {
      verdict = this.#proveTail(partition, local.replica.log.commitIndex, verdict.fork);
    } else if (!isProof(verdict)) {
      this.setAside(verdict.doubt);
      verdict = trivialProof(local);
    }
    this.#isErasing = true;
    try {
      return deleteDurable(verdict, act);
    } finally {
      this.#isErasing = false;
    }
  }

  /** Drops a partition's replica, if there is one, by {@link erase}. */
  drop(partition: number, judge: Judge): void {
    this.erase(partition, judge, () => this.apply(["drop", partition]));
  }

  /** Forgets a replay that has failed. */
  reset(): void {
    this.apply(["cluster", ""]);
  }

  /** Performs a record, for the first time or in a replay. */
  apply(record: WalRecord): void {
    switch (record[0]) {
      case "cluster":
        this.lineage = record[1];
        this.#hash = keyHash(this.lineage);
        for (const partition of this.all.keys()) this.#drop(partition);
        break;
      case "make": {
        const [, partition, id, storedSince, isComplete, recoveryVersion] = record;
        const replica = new Replica(isComplete, this.usage, this.#hash, partition);
        this.#drop(partition);
        this.all.set(partition, {
          id,
          storedSince,
          recoveryVersion,
          replica,
          isInSync: false,
          hasLaggingPeer: false,
        });
        this.#persist(partition, replica);
        break;
      }
      case "rename": {
        const [, partition, id, recoveryVersion] = record;
        const local = this.all.get(partition)!;
        this.all.set(partition, { ...local, id, recoveryVersion });
        Object.assign(local.replica, { mayBeOutdated: true, comparedEpoch: 0 });
        break;
      }
      case "drop":
        if (!this.#drop(record[1])) return;
        break;
      default: {
        const local = this.all.get(record[0])!;
        local.replica.apply(record[1]);
        return record[1][0] === "done" ? this.trimLog(local) : undefined;
      }
    }
    this.journal?.add(record);
  }

  /** Trims a log to its share. Changes after `neededAfter` stay while there is room. */
  trimLog({ replica, hasLaggingPeer }: LocalReplica, neededAfter: number = Infinity): void {
    const isVolatile = this.journal === undefined && replica.database === undefined;
    if (!hasLaggingPeer && isVolatile) return replica.log.trim(0, 0, Infinity);
    const { size } = this.all;
    replica.log.trim(
      retainedBytes(this, this.journal !== undefined, hasLaggingPeer) / size,
      retainedChanges(size, hasLaggingPeer),
      hasRoomForTransfers(this) ? neededAfter : Infinity,
    );
  }

  snapshot(): Iterable<WalRecord> {
    const { lineage } = this;
    const replicas = [...this.all].map(([partition, local]) => ({
      ...local,
      partition,
      records: recordsOf(local.replica, CHUNK_BYTES),
    }));
    return (function* (): Generator<WalRecord> {
      yield ["cluster", lineage];
      for (const { partition, id, storedSince, recoveryVersion, records } of replicas) {
        const make = ["make", partition, id, storedSince, false] as const;
        yield recoveryVersion === undefined ? make : [...make, recoveryVersion];
        for (const record of records) yield [partition, record];
      }
    })();
  }

  #drop(partition: number): boolean {
    const replica = this.all.get(partition)?.replica;
    if (replica === undefined) return false;
    assert(this.journal === undefined || this.#isErasing, "a durable replica is dropped on proof");
    replica.persist = undefined;
    replica.clear();
    return this.all.delete(partition);
  }

  #persist(partition: number, replica: Replica): void {
    const { journal } = this;
    if (journal === undefined) return;
    replica.persist = (record) => journal.add([partition, record], record[0] !== "done");
    replica.guardTruncation = (position, fork, truncate) => {
      if (fork === undefined) truncate();
      else deleteDurable(this.#proveTail(partition, position - 1, fork), truncate);
      this.all.get(partition)!.asideIndex = undefined;
    };
  }

  /** Saves those uncommitted changes after a position that the leader's history does not settle. */
  #proveTail(partition: number, afterIndex: number, fork: Fork): Proof {
    const { replica: { log }, storedSince, asideIndex } = this.all.get(partition)!;
    const changes = log.after(afterIndex, Infinity).filter((one) => !settlesChange(fork, one));
    if (!changes.some(hasWrites)) return { reason: "compared" };
    if (asideIndex !== log.lastIndex) this.#saveTail({ partition, storedSince, changes });
    return { reason: "setAside" };
  }
}

/** The entries and uncommitted changes that a replica could give back. */
function entryCount({ isComplete, entries, log }: Replica): number {
  if (!isComplete) return 0;
  return entries.size +
    log.after(log.commitIndex, Infinity).filter(hasWrites).length;
}

function hasWrites({ writes }: Change): boolean {
  return writes.length > 0;
}

function needsProof({ replica, asideIndex }: LocalReplica): boolean {
  return asideIndex !== replica.log.lastIndex && entryCount(replica) > 0;
}

function trivialProof({ replica, asideIndex }: LocalReplica): Proof {
  return asideIndex === replica.log.lastIndex
    ? { reason: "setAside" }
    : { reason: "empty", entries: entryCount(replica) };
}
