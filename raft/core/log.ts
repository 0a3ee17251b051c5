import type { Entry, Index, Term } from "./entry.ts";

/** An in-flight log write. */
interface Write {
  readonly token: number;
  readonly sync: boolean;
  /** The last index that this write makes durable. Truncation lowers it. */
  last: Index;
}

/** An entry's index and term. */
export interface EntryId {
  readonly index: Index;
  /** Zero if the entry was compacted and its term is unknown. */
  readonly term: Term;
}

/**
 * The in-memory log since the last compaction, and its durable index.
 *
 * An index is durable only when the *latest* write covering it is acknowledged, so truncation also
 * shortens in-flight writes. If an entry is written, overwritten and written again, the first
 * acknowledgement proves nothing about the third write.
 */
export class RaftLog {
  #entries: Entry[];
  /** The index before the first entry. */
  #offset: Index;
  /** The term at `#offset`. */
  #offsetTerm: Term;
  #durable: Index;
  #writes: Write[] = [];
  #token = 0;
  // Caches the last slice, since a leader sends the same one to each follower.
  #slice: readonly Entry[] = [];
  #sliceBytes = 0;

  /** Takes ownership of `entries`, which must be durable and contiguous after `offset`. */
  constructor(offset: EntryId, entries: Entry[]) {
    this.#offset = offset.index;
    this.#offsetTerm = offset.term;
    this.#entries = entries;
    this.#durable = offset.index + entries.length;
  }

  /** The index before the first retained entry. */
  get offset(): Index {
    return this.#offset;
  }

  /** The index of the last entry. */
  get last(): Index {
    return this.#offset + this.#entries.length;
  }

  /** The term of the last entry. */
  get lastTerm(): Term {
    const { length } = this.#entries;
    return length === 0 ? this.#offsetTerm : this.#entries[length - 1]!.term;
  }

  /** The index through which storage matches this log. */
  get durable(): Index {
    return this.#durable;
  }

  /** The token of the latest write. */
  get token(): number {
    return this.#token;
  }

  /** Whether a write that requires durability is in flight. */
  get isWriting(): boolean {
    return this.#writes.some((write) => write.sync);
  }

  /** Returns the term at `index`, or `undefined` if it is compacted or past the end. */
  term(index: Index): Term | undefined {
    const at = index - this.#offset;
    if (at === 0) return this.#offsetTerm;
    return at < 0 ? undefined : this.#entries[at - 1]?.term;
  }

  entry(index: Index): Entry | undefined {
    return this.#entries[index - this.#offset - 1];
  }

  /** Appends the entry at `last + 1`. */
  push(entry: Entry): void {
    this.#entries.push(entry);
  }

  /** Drops the entries at and after `from`. */
  truncate(from: Index): void {
    this.#entries.length = Math.max(0, from - this.#offset - 1);
    this.#capDurable(from - 1);
    this.#slice = [];
  }

  /** Replaces the log with a snapshot, capping the durable index at `kept`. */
  reset(snapshot: EntryId, kept: Index): void {
    this.#entries = [];
    this.#offset = snapshot.index;
    this.#offsetTerm = snapshot.term;
    this.#capDurable(kept);
    this.#slice = [];
  }

  /** Drops the entries through `through`, if the log has that index. */
  compact(through: Index): void {
    const term = this.term(through);
    if (through <= this.#offset || term === undefined) return;
    this.#entries = this.#entries.slice(through - this.#offset);
    this.#offset = through;
    this.#offsetTerm = term;
    this.#slice = [];
  }

  /**
   * Returns entries starting at `from`, limited by `maxBytes` and `maxCount`. The first may exceed
   * `maxBytes`. The array is shared and must not be modified.
   */
  slice(from: Index, maxBytes: number, maxCount: number): readonly Entry[] {
    const begin = from - this.#offset - 1;
    const { length } = this.#entries;
    if (begin < 0 || begin >= length) return [];
    let bytes = 0;
    let end = begin;
    const limit = Math.min(length, begin + maxCount);
    for (; end < limit; end++) {
      bytes += this.#entries[end]!.data.length;
      if (bytes > maxBytes && end > begin) {
        bytes -= this.#entries[end]!.data.length;
        break;
      }
    }
    const count = end - begin;
    if (this.#slice.length !== count || this.#slice[0] !== this.#entries[begin]) {
      this.#slice = this.#entries.slice(begin, end);
    }
    this.#sliceBytes = bytes;
    return this.#slice;
  }

  /** The payload size of the latest {@link slice}. */
  get sliceBytes(): number {
    return this.#sliceBytes;
  }

  /** Returns the entries from `from` through `to`. */
  range(from: Index, to: Index): readonly Entry[] {
    return this.#entries.slice(from - this.#offset - 1, to - this.#offset);
  }

  /**
   * Returns the highest index at or below `index` whose term is at most `term`, so each probe can
   * skip a whole term. Terms never decrease, which permits binary search. A compacted index may
   * match, and is returned with term 0.
   */
  lastAtOrBelow(index: Index, term: Term): EntryId {
    if (index < this.#offset) return { index, term: 0 };
    let high = Math.min(index, this.last);
    if (this.#offsetTerm > term) return { index: Math.max(0, this.#offset - 1), term: 0 };
    let low = this.#offset;
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (this.term(middle)! <= term) low = middle;
      else high = middle - 1;
    }
    return { index: low, term: this.term(low)! };
  }

  /** Whether a candidate's log is at least as up to date as this one (§5.4.1). */
  isUpToDate(lastIndex: Index, lastTerm: Term): boolean {
    const localTerm = this.lastTerm;
    return lastTerm > localTerm || (lastTerm === localTerm && lastIndex >= this.last);
  }

  /** Starts a write of all unwritten entries. @returns The write's token. */
  write(sync: boolean): number {
    this.#writes.push({ token: ++this.#token, sync, last: this.last });
    return this.#token;
  }

  /** Records that this write and all earlier ones are durable. */
  acknowledge(token: number): void {
    let count = 0;
    for (; count < this.#writes.length; count++) {
      const write = this.#writes[count]!;
      if (write.token > token) break;
      if (write.last > this.#durable) this.#durable = write.last;
    }
    if (count === 1) this.#writes.shift();
    else if (count > 0) this.#writes.splice(0, count);
  }

  #capDurable(kept: Index): void {
    if (this.#durable > kept) this.#durable = kept;
    for (const write of this.#writes) {
      if (write.last > kept) write.last = kept;
    }
  }
}
