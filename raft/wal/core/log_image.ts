import type { Persist } from "../../log_store.ts";
import type { Entry, HardState, Index, SnapshotMeta, Term } from "../../core/entry.ts";

/** The log's reference to a durable snapshot. */
export type SnapshotMark = Omit<SnapshotMeta, "config">;

/** A fresh node's hard state. */
export const initialHardState: HardState = { term: 0, votedFor: undefined, commit: 0 };

/** The number of marks retained. Older ones are fallbacks if the newest snapshot is corrupt. */
const MAX_MARKS = 4;

/**
 * The logical contents of a log. Entries are contiguous and can be replaced only after truncation.
 * Used by the memory store, by recovery and as the model in tests.
 */
export class LogImage {
  /** Contiguous, from {@link LogImage.firstIndex}. */
  readonly entries: Entry[] = [];
  hardState: HardState = initialHardState;
  /** Snapshot marks, newest last. */
  marks: readonly SnapshotMark[] = [];
  #firstIndex: Index;

  /** @param firstIndex The index of the first entry. */
  constructor(firstIndex: Index = 1) {
    this.#firstIndex = firstIndex;
  }

  /** Returns an independent copy. */
  copy(): LogImage {
    const { entries, hardState, marks } = this;
    return Object.assign(new LogImage(this.#firstIndex), {
      entries: [...entries],
      hardState,
      marks,
    });
  }

  /** The index of the first entry, or of the next one if the log is empty. */
  get firstIndex(): Index {
    return this.#firstIndex;
  }

  /** The index of the next entry. */
  get nextIndex(): Index {
    return this.#firstIndex + this.entries.length;
  }

  /** Returns an entry's term, or `undefined` if the log lacks it. */
  termAt(index: Index): Term | undefined {
    return this.entries[index - this.#firstIndex]?.term;
  }

  /** Drops the log at and after `fromIndex`. */
  truncate(fromIndex: Index): void {
    if (fromIndex >= this.nextIndex) return;
    if (fromIndex <= this.#firstIndex) this.#reset(fromIndex);
    else this.entries.length = fromIndex - this.#firstIndex;
  }

  /** Appends an entry. @returns `false`, without appending, unless its index is `nextIndex`. */
  append(entry: Entry): boolean {
    if (entry.index !== this.nextIndex) return false;
    this.entries.push(entry);
    return true;
  }

  /**
   * Records a snapshot. Resets the log if `reset` is set, or the snapshot is beyond the log or
   * conflicts with it.
   */
  mark(mark: SnapshotMark, reset = false): void {
    const term = this.termAt(mark.index);
    if (
      reset || mark.index >= this.nextIndex || (term !== undefined && term !== mark.term)
    ) {
      this.#reset(mark.index + 1);
    }
    this.marks = withMark(this.marks, mark);
  }

  /** Applies a `persist` effect. */
  persist(effect: Persist): void {
    if (effect.truncateFrom !== undefined) this.truncate(effect.truncateFrom);
    if (effect.resetLog && effect.snapshot !== undefined) this.mark(effect.snapshot, true);
    for (const entry of effect.entries) this.append(entry);
    if (effect.hardState !== undefined) this.hardState = effect.hardState;
    if (effect.snapshot !== undefined && !effect.resetLog) this.mark(effect.snapshot);
  }

  /** Drops the entries through `through`. */
  compact(through: Index): void {
    const count = Math.min(through + 1 - this.#firstIndex, this.entries.length);
    if (count <= 0) return;
    this.entries.splice(0, count);
    this.#firstIndex += count;
  }

  /**
   * Returns the newest snapshot that the log continues from, or `"lost"` if a compacted log has
   * none.
   */
  snapshotAmong(snapshots: readonly SnapshotMeta[]): SnapshotMeta | undefined | "lost" {
    const newestFirst = [...snapshots].sort((a, b) => b.index - a.index || b.term - a.term);
    for (const snapshot of newestFirst) {
      if (snapshot.index + 1 < this.#firstIndex || snapshot.index >= this.nextIndex) continue;
      if (this.termAt(snapshot.index) === snapshot.term || this.#marked(snapshot)) return snapshot;
    }
    return this.#firstIndex === 1 ? undefined : "lost";
  }

  #marked(snapshot: SnapshotMeta): boolean {
    return this.marks.some(({ index, term }) => index === snapshot.index && term === snapshot.term);
  }

  #reset(firstIndex: Index): void {
    this.entries.length = 0;
    this.#firstIndex = firstIndex;
  }
}

/** Returns `marks` with a new mark appended, dropping the oldest beyond the limit. */
export function withMark(
  marks: readonly SnapshotMark[],
  { index, term, configIndex, id }: SnapshotMark,
): readonly SnapshotMark[] {
  const others = marks.filter((mark) => mark.id !== id).slice(1 - MAX_MARKS);
  return [...others, { index, term, configIndex, id }];
}

/**
 * Validates that an effect leaves no gap and overwrites only entries that it truncates.
 *
 * @throws {RangeError} When the effect is not contiguous with the log.
 * @returns The next index after the effect.
 */
export function nextIndexAfter(effect: Persist, nextIndex: Index): Index {
  let next = Math.min(nextIndex, effect.truncateFrom ?? nextIndex);
  if (effect.resetLog) {
    if (effect.snapshot === undefined) {
      throw new RangeError("Cannot reset the log as a snapshot must be given with it");
    }
    next = effect.snapshot.index + 1;
  }
  next = Math.max(next, 1);
  for (const { index } of effect.entries) {
    if (index !== next) {
      throw new RangeError(
        `Cannot append as index ${next} must follow: current value is ${index}`,
      );
    }
    next++;
  }
  if (effect.snapshot !== undefined) next = Math.max(next, effect.snapshot.index + 1);
  return next;
}
