/**
 * Replays the write-ahead log and repairs torn writes.
 *
 * A crash tears only unacknowledged writes. Any other verification failure is corruption, and the
 * node must not start. An invalid batch is classified as follows:
 *
 * 1. It precedes the last segment in use, so it was durable: corrupt.
 * 2. A later header reports it as durable: corrupt.
 * 3. Later headers exist but none does, so all were in flight and unacknowledged: torn.
 * 4. Nothing valid follows it: torn.
 * 5. A file is missing or short, or the commit index or a snapshot is beyond the log: corrupt.
 *
 * Corruption of the final batch is indistinguishable from a torn write. The `idle` batch and the
 * clean seal keep that window small.
 *
 * @module
 */
import type { Index, SnapshotMeta } from "../../core/entry.ts";
import type { RecoveredLog } from "../../log_store.ts";
import { type BatchReader, firstEntryIndex, RESTATED } from "./batch.ts";
import type { Checksum } from "./checksum.ts";
import { initialHardState, LogImage } from "./log_image.ts";
import type { WalRecord } from "./record.ts";
import { type OpenSegment, openSegment, throwCorrupt } from "./open_segment.ts";
import { parseSegmentName, SEGMENT_HEADER_BYTES } from "./segment.ts";
import { segmentHead } from "./segment_head.ts";
import { SPARE_TEMPORARY_FILE, type WalSegment } from "./segment_list.ts";
import type { DiskStep } from "./step.ts";
import type { WalOptions, WalState } from "./wal_contract.ts";

/** The input of recovery. */
export interface WalFiles {
  /** The directory's files by name. Only segments are read. */
  readonly files: ReadonlyMap<string, Uint8Array>;
  /** The size of the spare segment, or 0 if there is none. */
  readonly spareBytes: number;
  /** Whether the store was opened before, so that a log must exist. */
  readonly expected: boolean;
  /** The verified snapshots. */
  readonly snapshots: readonly SnapshotMeta[];
}

/** The result of recovery. */
export interface WalRecovery {
  /** The initial state of the Raft core. */
  readonly opened: RecoveredLog;
  /** The initial state of the WAL core. */
  readonly state: WalState;
  /** Steps that must complete first. Until then, `opened` is not durable. */
  readonly repair: readonly DiskStep[];
  /** The recovered snapshot, if the log has no mark for it. That mark must be the first write. */
  readonly unmarked: SnapshotMeta | undefined;
}

/** The maximum number of torn tails kept for diagnosis. */
const MAX_TORN_COPIES = 4;

/**
 * Recovers a log from its segments. The entries' data are views into the files' bytes.
 *
 * @throws {WalCorruptError} When acknowledged data is corrupt or missing.
 * @throws {ForeignStorageError} When a segment has another storage ID or version.
 */
export function recoverWal(
  input: WalFiles,
  options: WalOptions,
  checksums: readonly Checksum[],
): WalRecovery {
  const names = [...input.files.keys()].filter((name) => parseSegmentName(name) !== undefined)
    .sort();
  if (names.length === 0) {
    if (input.expected) throwCorrupt("", 0, [1, 0], "the log is missing");
    return firstSegment(input, options);
  }
  return new Replay(input, options, checksums, names).recovery();
}

/** Initializes an empty log. */
function firstSegment({ spareBytes }: WalFiles, options: WalOptions): WalRecovery {
  const init = {
    seq: 1,
    firstIndex: 1,
    batchSeq: 0,
    durableSeq: 0,
    chain: 0,
    recycled: false,
    hardState: initialHardState,
    marks: [],
  };
  const { segment, head, chain } = segmentHead(init, options);
  const file = SPARE_TEMPORARY_FILE;
  const state = {
    segments: [segment],
    tail: segment.start,
    batchSeq: 1,
    chain,
    nextIndex: 1,
    hardState: initialHardState,
    marks: [],
    spare: spareBytes >= options.segmentBytes,
  };
  return {
    opened: { hardState: initialHardState, snapshot: undefined, entries: [], tornBytes: 0 },
    state,
    repair: [
      { type: "create", file, sizeBytes: segment.capacity },
      { type: "write", file, offset: 0, bytes: head },
      { type: "sync", file },
      { type: "rename", from: file, to: segment.name },
      { type: "syncDirectory" },
    ],
    unmarked: undefined,
  };
}

/** Replays the batches of all segments in order. */
class Replay {
  readonly #input: WalFiles;
  readonly #segmentBytes: number;
  readonly #segments: readonly OpenSegment[];
  readonly #liveSegments: WalSegment[] = [];
  readonly #image: LogImage;
  #seq: number;
  #chain: number;
  #repair: DiskStep[] = [];
  #tornBytes = 0;
  /** The locations of batches that no later batch reports as durable. */
  #maybeUnsynced: { readonly seq: number; readonly segmentIndex: number; readonly at: number }[] =
    [];

  constructor(
    input: WalFiles,
    options: WalOptions,
    checksums: readonly Checksum[],
    names: readonly string[],
  ) {
    this.#input = input;
    this.#segmentBytes = options.segmentBytes;
    this.#segments = names.map((name) => openSegment(name, input.files, options, checksums));
    this.#segments.forEach(({ name, header }, i) => {
      const before = this.#segments[i - 1]?.header;
      if (before !== undefined && header.seq !== before.seq + 1) {
        throwCorrupt(
          name,
          0,
          [before.firstIndex, header.firstIndex - 1],
          "the segment before it is missing",
        );
      }
    });
    const { header } = this.#segments[0]!;
    this.#image = new LogImage(header.firstIndex);
    this.#seq = header.batchSeq;
    this.#chain = header.chain;
  }

  recovery(): WalRecovery {
    let tail = 0;
    let last = 0;
    for (; last < this.#segments.length; last++) {
      const { end, sealed } = this.#replaySegment(last);
      tail = end;
      if (!sealed) break;
      if (last + 1 === this.#segments.length) {
        const { name } = this.#segments[last]!;
        throwCorrupt(name, end, [this.#image.nextIndex, 0], "the segment after it is missing");
      }
    }
    return this.#finish(last, tail);
  }

  #finish(last: number, tail: number): WalRecovery {
    const { name } = this.#segments[last]!;
    const { entries, hardState, firstIndex, nextIndex, marks } = this.#image;
    if (hardState.commit >= nextIndex) {
      throwCorrupt(name, tail, [nextIndex, hardState.commit], "the commit index is beyond the log");
    }
    const snapshot = this.#image.snapshotAmong(this.#input.snapshots);
    if (snapshot === "lost") {
      throwCorrupt(
        name,
        0,
        [1, firstIndex - 1],
        `the log begins at ${firstIndex} and no snapshot reaches it`,
      );
    }
    const marked = snapshot === undefined || marks.some(({ id }) => id === snapshot.id);
    const commit = Math.max(hardState.commit, snapshot?.index ?? 0);
    const before = last > 0 ? [this.#segments[last - 1]!.name] : [];
    // A crashed process's writes may be only in the page cache.
    const syncs = [...before, name].map((file): DiskStep => ({ type: "sync", file }));
    const rewrites = this.#rewrites(last, tail);
    return {
      opened: {
        hardState: { ...hardState, commit },
        snapshot,
        entries: [...entries],
        tornBytes: this.#tornBytes,
      },
      state: {
        segments: this.#liveSegments,
        tail,
        batchSeq: this.#seq,
        chain: this.#chain,
        nextIndex,
        hardState,
        marks,
        // A spare allocated for a smaller segment size would later look truncated.
        spare: this.#input.spareBytes >= this.#segmentBytes,
      },
      repair: [...this.#repair, ...rewrites, ...syncs, { type: "syncDirectory" }],
      unmarked: marked ? undefined : snapshot,
    };
  }

  /**
   * Rewrites batches that may be only in the page cache. A failed sync marks pages clean, so they
   * must be dirtied again.
   */
  #rewrites(last: number, tail: number): DiskStep[] {
    const steps: DiskStep[] = [];
    const ends = new Map<number, number>([[last, tail]]);
    for (const { segmentIndex, at } of [...this.#maybeUnsynced].reverse()) {
      const { name, reader } = this.#segments[segmentIndex]!;
      const end = ends.get(segmentIndex) ?? at + reader.lengthAt(at);
      ends.set(segmentIndex, end);
      if (this.#maybeUnsynced.find((other) => other.segmentIndex === segmentIndex)!.at !== at) {
        continue;
      }
      steps.push({ type: "write", file: name, offset: at, bytes: reader.bytes.slice(at, end) });
    }
    return steps;
  }

  #replaySegment(segmentIndex: number): { readonly end: number; readonly sealed: boolean } {
    const { name, header, reader } = this.#segments[segmentIndex]!;
    if (header.batchSeq !== this.#seq || header.chain !== this.#chain) {
      throwCorrupt(name, 0, [header.firstIndex, 0], "it does not follow the segment before it");
    }
    let at = SEGMENT_HEADER_BYTES;
    let [start, maxIndex, entries] = [at, 0, 0];
    const recordSegment = () =>
      this.#liveSegments.push({
        name,
        seq: header.seq,
        capacity: reader.bytes.length,
        start,
        maxIndex,
        entries,
      });
    for (let batch = 0;; batch++) {
      const records = this.#nextBatch(reader, at, batch === 0);
      if (records === undefined) {
        if (batch === 0) {
          throwCorrupt(name, at, [header.firstIndex, 0], "its first batch is corrupt");
        }
        this.#endAt(segmentIndex, at);
        recordSegment();
        return { end: at, sealed: false };
      }
      this.#trackDurability(reader.header(at)!.durableSeq, { seq: this.#seq, segmentIndex, at });
      at += reader.lengthAt(at);
      if (batch === 0) start = at;
      for (const record of records) {
        if (record.type !== "entry") continue;
        entries++;
        maxIndex = Math.max(maxIndex, record.entry.index);
      }
      if (!this.#apply(records)) {
        throwCorrupt(name, at, [this.#image.nextIndex, 0], "an index is missing or duplicated");
      }
      const [first] = records;
      if (first?.type === "seal" && first.kind === "segment") {
        recordSegment();
        return { end: at, sealed: true };
      }
    }
  }

  #trackDurability(
    durableSeq: number,
    batch: { seq: number; segmentIndex: number; at: number },
  ): void {
    let durableCount = 0;
    while ((this.#maybeUnsynced[durableCount]?.seq ?? Infinity) <= durableSeq) durableCount++;
    if (durableCount > 0) this.#maybeUnsynced.splice(0, durableCount);
    this.#maybeUnsynced.push(batch);
  }

  /** Returns the records of the batch at `at`, if it is intact and next in the chain. */
  #nextBatch(reader: BatchReader, at: number, first: boolean): readonly WalRecord[] | undefined {
    const header = reader.header(at);
    if (header === undefined || header.seq !== this.#seq + 1 || header.chain !== this.#chain) {
      return undefined;
    }
    if (((header.flags & RESTATED) !== 0) !== first) return undefined;
    const records = reader.records(at, header);
    if (records === undefined) return undefined;
    this.#seq = header.seq;
    this.#chain = header.crc;
    return records;
  }

  #apply(records: readonly WalRecord[]): boolean {
    let reset = false;
    for (const record of records) {
      if (record.type === "truncate") {
        if (record.fromIndex === 0) reset = true;
        else this.#image.truncate(record.fromIndex);
      } else if (record.type === "entry") {
        if (!this.#image.append(record.entry)) return false;
      } else if (record.type === "hardState") this.#image.hardState = record.hardState;
      else if (record.type === "mark") {
        this.#image.mark(record.mark, reset);
        reset = false;
      }
    }
    return true;
  }

  /** Classifies an invalid batch at `at` as the end of the log, a torn write or corruption. */
  #endAt(segmentIndex: number, at: number): void {
    const { name, header, reader } = this.#segments[segmentIndex]!;
    const failed = this.#seq + 1;
    let tornEnd = header.recycled ? at : lastNonZero(reader.bytes, at);
    const indexes = () => this.#lostRange(segmentIndex, at);
    for (const later of reader.headersFrom(at)) {
      if (later.header.seq < failed) continue;
      if (later.header.durableSeq >= failed) {
        throwCorrupt(name, at, indexes(), `batch ${failed} was durable and is corrupt`);
      }
      const end = later.at + reader.lengthAt(later.at);
      tornEnd = Math.max(tornEnd, Math.min(end, reader.bytes.length));
    }
    for (const later of this.#segments.slice(segmentIndex + 1)) {
      this.#discardUnusedSegment(later, name, at, segmentIndex);
    }
    if (tornEnd > at) this.#zeroTornTail(name, reader.bytes.subarray(at, tornEnd), at);
  }

  /** Removes a segment whose predecessor was never sealed. Any use of it proves corruption. */
  #discardUnusedSegment(later: OpenSegment, name: string, at: number, segmentIndex: number): void {
    const failed = this.#seq + 1;
    let count = 0;
    for (const { header } of later.reader.headersFrom(SEGMENT_HEADER_BYTES)) {
      if (header.seq < failed) continue;
      count++;
      if (header.durableSeq >= failed || count > 1) {
        throwCorrupt(
          name,
          at,
          this.#lostRange(segmentIndex, at),
          `batch ${failed} is corrupt and ${later.name} follows it`,
        );
      }
    }
    this.#repair.push({ type: "remove", file: later.name }, { type: "syncDirectory" });
  }

  /** Returns the index range affected by corruption at `at`, up to the next valid entry. */
  #lostRange(segmentIndex: number, at: number): readonly [Index, Index] {
    const first = this.#image.nextIndex;
    for (const [i, { reader }] of this.#segments.slice(segmentIndex).entries()) {
      for (const later of reader.headersFrom(i === 0 ? at + 8 : SEGMENT_HEADER_BYTES)) {
        if (later.header.seq <= this.#seq) continue;
        const index = firstEntryIndex(reader.records(later.at, later.header) ?? []);
        if (index !== undefined) return [first, Math.max(first, index - 1)];
      }
    }
    return [first, 0];
  }

  /** Saves a copy of a torn tail, then zeroes it so that it cannot reappear after a new batch. */
  #zeroTornTail(file: string, tail: Uint8Array, offset: number): void {
    this.#tornBytes = tail.length;
    const copies = Array.from({ length: MAX_TORN_COPIES }, (_, i) => `torn-${i}`);
    const copy = copies.find((name) => !this.#input.files.has(name)) ?? copies.at(-1)!;
    this.#repair.push(
      { type: "create", file: copy, sizeBytes: 0 },
      { type: "write", file: copy, offset: 0, bytes: tail },
      { type: "sync", file: copy },
      { type: "write", file, offset, bytes: new Uint8Array(tail.length) },
    );
  }
}

/** Returns the offset after the last non-zero byte, and at least `from`. */
function lastNonZero(bytes: Uint8Array, from: number): number {
  let end = bytes.length;
  while (end > from && bytes[end - 1] === 0) end--;
  return end;
}
