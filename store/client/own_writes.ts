import { compareMarks, type Mark } from "../core/change.ts";
import type { Replica } from "../core/replica.ts";

/** Read-your-writes for local replicas. */
export class OwnWrites {
  readonly #data: { replica(partition: number): Replica | undefined };
  /** The last acknowledged write of each partition, while the local replica may lack it. */
  readonly #marks = new Map<number, Mark>();

  constructor(data: { replica(partition: number): Replica | undefined }) {
    this.#data = data;
  }

  /** Notes a write of this member as committed. */
  add(partition: number, committed: Mark): void {
    // Protocol 1 tells no position. An in-sync replica has the write somewhere in its log.
    if (committed.position === 0) return this.#addUnknown(partition);
    const replica = this.#data.replica(partition);
    if (replica?.learnCommit(committed) !== true) {
      this.#require(partition, committed);
    }
  }

  /** The local replica, if it is in sync and reflects this member's writes. */
  readable(partition: number): Replica | undefined {
    const replica = this.#data.replica(partition);
    const mark = this.#marks.get(partition);
    if (replica === undefined || mark === undefined) return replica;
    if (compareMarks(replica.log.markAt(replica.log.commitIndex), mark) < 0) return undefined;
    this.#marks.delete(partition);
    return replica;
  }

  #addUnknown(partition: number): void {
    const log = this.#data.replica(partition)?.log;
    if (log !== undefined) this.#require(partition, log.markAt(log.lastIndex));
  }

  #require(partition: number, { position, epoch }: Mark): void {
    const mark = { position, epoch };
    if (compareMarks(mark, this.#marks.get(partition) ?? mark) >= 0) {
      this.#marks.set(partition, mark);
    }
  }
}
