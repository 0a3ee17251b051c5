/**
 * The checker's own reading of a journal's records, which shares no logic with the product's replicas.
 *
 * @module
 */
import { KEEP_VALUE } from "../../../cluster/store/core/change.ts";
import { type ReplicaRecord, type WalRecord } from "../../../cluster/store/core/replica/records.ts";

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
  /** A replica was dropped, emptied or truncated. */
  removed(partition: number, removal: Removal): void;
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
      const { 0: position, 3: writes } = record[1];
      if (position <= replica.lastIndex) this.#truncate(partition, replica, position);
      replica.lastIndex = position;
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
      this.#remove(partition, "empties");
      this.replicas.set(partition, empty);
    }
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
    if (!replica.isComplete) return;
    this.observer?.removed(partition, { how: "truncates", entries: [], tail });
  }

  #remove(partition: number, how: Removal["how"]): void {
    const replica = this.replicas.get(partition);
    this.replicas.delete(partition);
    if (replica?.isComplete !== true) return;
    const { entries, tail } = replica;
    this.observer?.removed(partition, { how, entries: [...entries.values()], tail });
  }
}

function countUpTo(writes: readonly StoredWrite[], position: number): number {
  const count = writes.findIndex((write) => write.position > position);
  return count < 0 ? writes.length : count;
}
