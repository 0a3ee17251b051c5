import { assert } from "../../../../kit/pure/assert.ts";
import { bytesOfChange, type Change, type Mark } from "../change.ts";
import { Queue } from "../../../../kit/pure/queue.ts";
import type { Usage } from "../memory/usage.ts";

/** A retained change with this many small writes is kept as one string. */
const MIN_PACKED_WRITES = 256;
const MAX_PACKED_WRITE_BYTES = 512;

/** With appends of 1 MiB, any smaller change fits a message behind the others. */
const LONE_CHANGE_FACTOR = 16;

/** The log remembers where this many epochs end. */
export const MAX_EPOCH_ENDS = 32;

/** `writes` is JSON. */
type Packed = Omit<Change, "writes"> & { readonly writes: string };

/**
 * The most recent changes of a partition. Its invariants are:
 *
 * - It holds every position after the trimmed index, up to `lastIndex`, without a gap.
 * - The trimmed index ≤ `commitIndex` ≤ `lastIndex`, so only committed changes are trimmed.
 * - `commitIndex` never falls and a committed change is never replaced, except by {@link reset}.
 * - `uncommittedBytes` is the size of the changes after `commitIndex`.
 */
export class ChangeLog {
  readonly #usage: Usage;
  readonly #changes = new Queue<Change | Packed>();
  /** Kept apart: by the time a change is trimmed, its strings have left the processor's cache. */
  readonly #sizes = new Queue<number>();
  #trimmedIndex = 0;
  #trimmedEpoch = 0;
  /** While it equals the trimmed epoch, all changes have it and none need be read. */
  #lastEpoch = 0;
  #bytes = 0;
  /** The changes up to here were considered for packing. */
  #packedIndex = 0;
  #earlierEnds: readonly Mark[] = [];
  commitIndex: number = 0;
  uncommittedBytes: number = 0;

  constructor(usage: Usage) {
    this.#usage = usage;
  }

  get lastIndex(): number {
    return this.#trimmedIndex + this.#changes.size;
  }

  /** The last change of each recent epoch since the log was {@link reset}, trimmed or not. The oldest is first. */
  get epochEnds(): readonly Mark[] {
    return [...this.#earlierEnds, this.markAt(this.lastIndex)];
  }

  at(position: number): Change | undefined {
    const change = this.#changes.at(position - this.#trimmedIndex - 1);
    return change && unpack(change);
  }

  epochAt(position: number): number | undefined {
    if (position < this.#trimmedIndex || position > this.lastIndex) return undefined;
    const isTrimmedEpoch = position === this.#trimmedIndex ||
      this.#trimmedEpoch === this.#lastEpoch;
    if (isTrimmedEpoch) return this.#trimmedEpoch;
    return this.#changes.at(position - this.#trimmedIndex - 1)!.epoch;
  }

  markAt(position: number): Mark {
    return { position, epoch: this.epochAt(position) ?? 0 };
  }

  /** Whether all changes after a position are retained. */
  reaches(position: number): boolean {
    return position >= this.#trimmedIndex;
  }

  /** The changes after a position, until they exceed `maxBytes`. A far larger one comes alone, as it may fill a message. */
  after(position: number, maxBytes: number): readonly Change[] {
    assert(this.reaches(position), "the requested changes are retained");
    const start = position - this.#trimmedIndex;
    let end = start;
    for (let bytes = 0; end < this.#sizes.size && bytes < maxBytes;) {
      if (end > start && this.#sizes.at(end)! > LONE_CHANGE_FACTOR * maxBytes) break;
      bytes += this.#sizes.at(end++)!;
    }
    const changes = this.#changes.slice(start, end);
    return position < this.#packedIndex ? changes.map(unpack) : changes as Change[];
  }

  /** Appends a change, after truncating what an earlier leader left at its position and beyond. */
  put(change: Change): void {
    assert(change.position > this.commitIndex, "committed changes are never replaced");
    assert(change.position <= this.lastIndex + 1, "the log has no gap");
    if (change.epoch !== this.#lastEpoch || change.position <= this.lastIndex) {
      this.#truncate(change.position - 1);
      const last = this.markAt(this.lastIndex);
      const ends = [...this.#earlierEnds.filter(({ position }) => position < last.position), last];
      this.#earlierEnds = ends.filter(({ epoch }) => epoch !== change.epoch)
        .slice(1 - MAX_EPOCH_ENDS);
    }
    const bytes = bytesOfChange(change);
    this.#lastEpoch = change.epoch;
    this.#changes.push(change);
    this.#sizes.push(bytes);
    this.#count(bytes, bytes);
  }

  /** Commits the next change, and returns it. */
  commitNext(): Change {
    assert(this.commitIndex < this.lastIndex, "the commit index stays within the log");
    const index = this.commitIndex++ - this.#trimmedIndex;
    this.#count(0, -this.#sizes.at(index)!);
    return this.#changes.at(index) as Change;
  }

  /** Drops the oldest committed changes beyond either limit, but none after `keepAfter`. */
  trim(maxBytes: number, maxChanges: number, keepAfter: number): void {
    const end = Math.min(this.commitIndex, keepAfter);
    while (
      this.#trimmedIndex < end && (this.#bytes > maxBytes || end - this.#trimmedIndex > maxChanges)
    ) {
      const change = this.#changes.shift();
      if (this.#trimmedEpoch !== this.#lastEpoch) this.#trimmedEpoch = change.epoch;
      this.#count(-this.#sizes.shift(), 0);
      this.#trimmedIndex++;
    }
    assert(!(this.#trimmedIndex > this.commitIndex), "only committed changes are trimmed");
    if (this.#trimmedIndex < this.commitIndex) this.#pack();
  }

  /** Empties the log. It continues after `from`. */
  reset(from: Mark): void {
    this.#truncate(this.commitIndex);
    this.trim(0, 0, Infinity);
    assert(this.#changes.size === 0, "a reset frees every change");
    this.commitIndex = this.#packedIndex = this.#trimmedIndex = from.position;
    this.#trimmedEpoch = this.#lastEpoch = from.epoch;
    this.#earlierEnds = [];
  }

  /**
   * A follower allocates little beside its changes. If it retained millions of writes as objects,
   * each scavenge would copy its whole young generation, which takes 100 ms.
   */
  #pack(): void {
    const start = Math.max(0, this.#packedIndex - this.#trimmedIndex);
    this.#packedIndex = this.commitIndex;
    for (let at = start; at < this.commitIndex - this.#trimmedIndex; at++) {
      const change = this.#changes.at(at) as Change, { length } = change.writes;
      if (length < MIN_PACKED_WRITES) continue;
      if (this.#sizes.at(at)! > length * MAX_PACKED_WRITE_BYTES) continue;
      this.#changes.set(at, { ...change, writes: JSON.stringify(change.writes) });
    }
  }

  #truncate(lastIndex: number): void {
    while (this.lastIndex > lastIndex) {
      this.#changes.pop();
      const bytes = this.#sizes.pop();
      this.#count(-bytes, -bytes);
    }
  }

  #count(bytes: number, uncommittedBytes: number): void {
    this.#bytes += bytes;
    this.#usage.logBytes += bytes;
    this.uncommittedBytes += uncommittedBytes;
    this.#usage.uncommittedBytes += uncommittedBytes;
  }
}

function unpack(change: Change | Packed): Change {
  const { writes } = change;
  return typeof writes === "string" ? { ...change, writes: JSON.parse(writes) } : change as Change;
}
