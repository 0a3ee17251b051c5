import { compareMarks, type Mark } from "../core/change.ts";
import type { Replica } from "../core/replica/replica.ts";

/** Read-your-writes for local replicas. */
export class OwnWrites {
  readonly #data: { replica(partition: number): Replica | undefined };
  /** The last acknowledged write of each partition, while the local replica may lack it. */
  readonly #marks = new Map<number, Mark>();
  /** Partitions with a write of unknown position, from when the local replica was not in sync. */
  readonly #unmarked = new Set<number>();

  constructor(data: { replica(partition: number): Replica | undefined }) {
    this.#data = data;
  }

  /** Notes a write of this member as committed. */
  add(partition: number, committed: Mark): void {
    // A partition without data tells no position, so the whole log of the local replica counts.
    if (committed.position === 0) return this.#addUnknown(partition);
    const replica = this.#data.replica(partition);
    // A leader must do its own commits, which also update the index of its log's tail.
    const awaitsLeader = replica !== undefined && committed.position > replica.log.commitIndex &&
      replica.followers?.epoch === replica.epoch;
    if (awaitsLeader || replica?.learnCommit(committed) !== true) {
      this.#require(partition, committed);
    }
  }

  /** Notes a `clear` that found nothing. The local replica may not have applied the deletions that came before it. */
  addEmptyClear(partition: number, prefix: string): void {
    if (this.#data.replica(partition)?.hasDirtyKeys(prefix) !== false) this.#addUnknown(partition);
  }

  /** The local replica, if it is in sync and reflects this member's writes. */
  readable(partition: number): Replica | undefined {
    const replica = this.#data.replica(partition);
    if (replica !== undefined && this.#unmarked.delete(partition)) this.#addUnknown(partition);
    const mark = this.#marks.get(partition);
    if (replica === undefined || mark === undefined) return replica;
    if (compareMarks(replica.log.markAt(replica.log.commitIndex), mark) < 0) return undefined;
    this.#marks.delete(partition);
    return replica;
  }

  #addUnknown(partition: number): void {
    const log = this.#data.replica(partition)?.log;
    if (log === undefined) this.#unmarked.add(partition);
    else this.#require(partition, log.markAt(log.lastIndex));
  }

  #require(partition: number, { position, epoch }: Mark): void {
    const mark = { position, epoch };
    if (compareMarks(mark, this.#marks.get(partition) ?? mark) >= 0) {
      this.#marks.set(partition, mark);
    }
  }
}
