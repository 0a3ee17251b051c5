/**
 * The copies that one member holds: in memory, and step by step on its disk if it has one.
 *
 * @module
 */
import type { CopyId } from "./core/change.ts";
import { Copy } from "./core/copy.ts";
import { imageOf } from "./core/image.ts";
import type { CopyStep } from "./core/steps.ts";
import type { Journal, JournalContent } from "./wal/journal.ts";

/** A copy with its name. */
export interface HeldCopy {
  readonly id: CopyId;
  /** Which beginning of the partition it belongs to. */
  readonly stored: number;
  readonly copy: Copy;
  /** Whether the table says that it has everything. */
  isSynced: boolean;
  /** Whether another copy may come back and ask for what it missed. */
  isMissed: boolean;
}

/** What is written to the disk. */
export type CopiesRecord =
  | readonly [partition: number, step: CopyStep]
  | readonly [type: "cluster", root: string]
  | readonly [type: "make", partition: number, id: CopyId, stored: number, whole: boolean]
  | readonly [type: "rename", partition: number, id: CopyId]
  | readonly [type: "drop", partition: number];

/** Confirmed changes are kept up to so many bytes, over all partitions. */
const KEPT_BYTES = 64 * 1024 * 1024;
/** And up to so many where members have disks, as long as they are less than the entries that would be sent in their place. */
const KEPT_BYTES_WITH_DISK = 512 * 1024 * 1024;
/** While nobody is behind, only so many: what a copy may not know to be confirmed when it stops. */
const KEPT_CHANGES = 2_048;
const PORTION_BYTES = 64 * 1024;

/** All copies of one member. */
export class Copies implements JournalContent<CopiesRecord> {
  readonly #held = new Map<number, HeldCopy>();
  /** The cluster that they belong to; empty before there was one. */
  root: string = "";
  journal: Journal<CopiesRecord> | undefined;

  get size(): number {
    return this.#held.size;
  }

  /** Whether the disk takes no writes now. */
  get fails(): boolean {
    return this.journal?.fails === true;
  }

  /** Bytes of all entries. */
  get bytes(): number {
    return this.#sum(({ entries }) => entries.bytes);
  }

  /** Another number whenever something was written. */
  get progress(): number {
    return this.#sum(({ done }) => done);
  }

  get(partition: number): HeldCopy | undefined {
    return this.#held.get(partition);
  }

  /** Goes on with what a journal had, and writes to it from now on. */
  attach(journal: Journal<CopiesRecord>): void {
    this.journal = journal;
    for (const [partition, { copy }] of this.#held) {
      if (copy.whole) this.#listen(partition, copy);
      else this.apply(["drop", partition]);
    }
  }

  /** Does what a record says: for the first time, or again from the disk. */
  apply(record: CopiesRecord): void {
    switch (record[0]) {
      case "cluster":
        this.root = record[1];
        this.#held.clear();
        break;
      case "make": {
        const [, partition, id, stored, whole] = record;
        const copy = new Copy(whole);
        this.#held.set(partition, { id, stored, copy, isSynced: false, isMissed: true });
        this.#listen(partition, copy);
        break;
      }
      case "rename":
        this.#held.set(record[1], { ...this.#held.get(record[1])!, id: record[2] });
        break;
      case "drop":
        if (!this.#held.delete(record[1])) return;
        break;
      default: {
        const held = this.#held.get(record[0])!;
        held.copy.apply(record[1]);
        return this.forget(held);
      }
    }
    this.journal?.add(record);
  }

  /** Forgets confirmed changes beyond the share of one copy; never those behind `from`. */
  forget({ copy, isMissed }: HeldCopy, from?: number): void {
    const { size } = this;
    const more = isMissed && this.journal !== undefined
      ? Math.min(KEPT_BYTES_WITH_DISK / size, copy.entries.bytes)
      : 0;
    const changes = isMissed ? Infinity : Math.max(32, KEPT_CHANGES / size);
    copy.forget({ bytes: Math.max(KEPT_BYTES / size, more), changes }, from);
  }

  image(): Iterable<CopiesRecord> {
    const { root } = this;
    const images = [...this.#held].map(([partition, held]) => ({
      ...held,
      partition,
      steps: imageOf(held.copy, PORTION_BYTES),
    }));
    return (function* (): Generator<CopiesRecord> {
      yield ["cluster", root];
      for (const { partition, id, stored, steps } of images) {
        yield ["make", partition, id, stored, false];
        for (const step of steps) yield [partition, step];
      }
    })();
  }

  #listen(partition: number, copy: Copy): void {
    const { journal } = this;
    if (journal === undefined) return;
    copy.note = (step) => {
      if (this.#held.get(partition)?.copy !== copy) return;
      journal.add([partition, step], step[0] !== "done");
    };
  }

  #sum(of: (copy: Copy) => number): number {
    let sum = 0;
    for (const { copy } of this.#held.values()) sum += of(copy);
    return sum;
  }
}
