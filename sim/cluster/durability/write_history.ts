import type { ReplicaModel, StoredWrite } from "./journal_model.ts";

interface CommittedWrite extends StoredWrite {
  /** The writes that replaced it. There are several if the history has forked. */
  readonly next: CommittedWrite[];
}

/**
 * The writes that any member has committed to one partition, and which of them has seen which. A
 * restored cluster issues positions again, so a write is identified by its key and value too.
 */
export class WriteHistory {
  readonly #byPosition = new Map<number, Map<string, CommittedWrite[]>>();

  /** Records a commit, by the leader or again by a follower. */
  add(write: StoredWrite, previous: StoredWrite | undefined): void {
    const added = this.#ensure(write);
    if (previous === undefined || previous.position > write.position) return;
    const before = this.#ensure(previous);
    if (before !== added && !before.next.includes(added)) before.next.push(added);
  }

  /** A leader acknowledges a write when it commits it, before its followers know. */
  isAcknowledged(write: StoredWrite): boolean {
    return this.#find(write) !== undefined;
  }

  /**
   * Whether one of the replicas has the write, or a later one that has seen it. A value that has since
   * been deleted, has expired or was evicted needs no replica.
   */
  isKept(write: StoredWrite, replicas: readonly ReplicaModel[]): boolean {
    if (replicas.some((replica) => holds(replica, write))) return true;
    const later = new Set(this.#find(write)?.next);
    for (const one of later) {
      if (one.text === null || replicas.some((replica) => holds(replica, one))) return true;
      for (const next of one.next) later.add(next);
    }
    return false;
  }

  #find({ key, text, position }: StoredWrite): CommittedWrite | undefined {
    return this.#byPosition.get(position)?.get(key)?.find((one) => one.text === text);
  }

  #ensure(write: StoredWrite): CommittedWrite {
    const known = this.#find(write);
    if (known !== undefined) return known;
    const { key, text, position } = write;
    const added: CommittedWrite = { key, text, position, next: [] };
    const keys = this.#byPosition.get(position) ?? new Map<string, CommittedWrite[]>();
    this.#byPosition.set(position, keys.set(key, [...keys.get(key) ?? [], added]));
    return added;
  }
}

function holds({ entries, tail, commitIndex }: ReplicaModel, write: StoredWrite): boolean {
  const { key, text, position } = write;
  const entry = entries.get(key);
  // A committed deletion leaves only the absence of every earlier value.
  const isApplied = text === null
    ? commitIndex >= position && (entry === undefined || entry.position >= position)
    : entry?.position === position && entry.text === text;
  return isApplied ||
    tail.some((one) => one.position === position && one.key === key && one.text === text);
}
