/**
 * The checker's own reading of a journal's records, which shares no logic with the product's replicas.
 *
 * @module
 */
import { KEEP_VALUE } from "../../../cluster/store/core/change.ts";
import {
  type ReplicaRecord,
  unpackChange,
  type WalRecord,
} from "../../../cluster/store/core/records.ts";
import { type Timeline, timelineOf } from "../../../cluster/store/core/timelines.ts";

/** One write of one key in a partition's log. A `text` of `null` deletes the key. */
export interface StoredWrite {
  readonly key: string;
  readonly text: string | null;
  readonly position: number;
}

/** The writes of one replica. */
export class ReplicaModel {
  /** The last committed write of each key that has a value. */
  readonly entries: Map<string, StoredWrite> = new Map();
  /** The writes that this replica does not know to be committed, in order. */
  readonly tail: StoredWrite[] = [];
  /** The first known position of each epoch in its log. */
  readonly epochs: Map<number, number> = new Map();
  hasTimeline: boolean = false;
  commitIndex: number = 0;
  lastIndex: number = 0;
  isComplete: boolean;

  constructor(isComplete: boolean) {
    this.isComplete = isComplete;
  }

  get writes(): readonly StoredWrite[] {
    return [...this.entries.values(), ...this.tail];
  }
}

/** Receives what the records do to complete replicas. */
export interface JournalObserver {
  /** @param previous The write of the same key that it replaces. */
  committed(partition: number, write: StoredWrite, previous: StoredWrite | undefined): void;
  /** Any replica has got a timeline, by a change or a snapshot. */
  began(partition: number, timeline: Timeline): void;
  /** A replica was dropped, emptied or truncated. */
  removed(partition: number, removal: Removal, replica: ReplicaModel): void;
}

/** The writes that one record took from a replica. */
export interface Removal {
  readonly how: "deletes" | "empties" | "truncates";
  readonly entries: readonly StoredWrite[];
  readonly tail: readonly StoredWrite[];
}

/** The replicas of one journal. */
export class JournalModel {
  readonly replicas: Map<number, ReplicaModel> = new Map();
  observer: JournalObserver | undefined;

  apply(record: WalRecord): void {
    if (typeof record[0] === "number") return this.#step(record[0], record[1] as ReplicaRecord);
    if (record[0] === "cluster") {
      for (const partition of this.replicas.keys()) this.#remove(partition, "deletes");
    } else if (record[0] === "drop") this.#remove(record[1], "deletes");
    else if (record[0] === "make") {
      this.#remove(record[1], "deletes");
      this.replicas.set(record[1], new ReplicaModel(record[4]));
    }
  }

  #step(partition: number, record: ReplicaRecord): void {
    const replica = this.replicas.get(partition)!;
    if (record[0] === "change") {
      const { 0: position, 1: epoch, 3: writes } = record[1];
      if (position <= replica.lastIndex) this.#truncate(partition, replica, position);
      replica.lastIndex = position;
      if (!replica.epochs.has(epoch)) replica.epochs.set(epoch, position);
      const timeline = timelineOf(unpackChange(record[1]));
      if (timeline !== undefined) this.#begin(partition, replica, timeline);
      for (const { 0: key, 1: text } of writes) {
        if (text !== KEEP_VALUE) replica.tail.push({ key, text, position });
      }
    } else if (record[0] === "done") this.#commit(partition, replica, record[1]);
    else if (record[0] === "whole") replica.isComplete = true;
    else if (record[0] === "entries") {
      for (const { 0: key, 1: text, 2: position } of record[1]) {
        replica.entries.set(key, { key, text, position });
      }
    } else if (record[0] === "begin") {
      const empty = new ReplicaModel(false);
      empty.commitIndex = empty.lastIndex = record[1].position;
      empty.epochs.set(record[1].reign, record[1].position);
      for (const timeline of record[4]?.timelines ?? []) this.#begin(partition, empty, timeline);
      this.#remove(partition, "empties");
      this.replicas.set(partition, empty);
    }
  }

  #begin(partition: number, replica: ReplicaModel, timeline: Timeline): void {
    replica.hasTimeline = true;
    this.observer?.began(partition, timeline);
  }

  #commit(partition: number, replica: ReplicaModel, commitIndex: number): void {
    const { entries, tail } = replica;
    replica.commitIndex = Math.max(replica.commitIndex, commitIndex);
    for (const write of tail.splice(0, countUpTo(tail, commitIndex))) {
      if (replica.isComplete) this.observer?.committed(partition, write, entries.get(write.key));
      if (write.text === null) entries.delete(write.key);
      else entries.set(write.key, write);
    }
  }

  #truncate(partition: number, replica: ReplicaModel, position: number): void {
    const tail = replica.tail.splice(countUpTo(replica.tail, position - 1));
    for (const [epoch, first] of replica.epochs) {
      if (first >= position) replica.epochs.delete(epoch);
    }
    if (!replica.isComplete) return;
    this.observer?.removed(partition, { how: "truncates", entries: [], tail }, replica);
  }

  #remove(partition: number, how: Removal["how"]): void {
    const replica = this.replicas.get(partition);
    this.replicas.delete(partition);
    if (replica?.isComplete !== true) return;
    const { entries, tail } = replica;
    this.observer?.removed(partition, { how, entries: [...entries.values()], tail }, replica);
  }
}

function countUpTo(writes: readonly StoredWrite[], position: number): number {
  const count = writes.findIndex((write) => write.position > position);
  return count < 0 ? writes.length : count;
}
