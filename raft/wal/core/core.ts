/**
 * The write-ahead log as a state machine that turns batches into disk writes, one at a time.
 *
 * Appends during a write are staged in one buffer and share the next sync: group commit without a
 * timer. A full segment is sealed only after its successor is durable under its final name, so a
 * seal without a successor proves a lost file.
 *
 * @module
 */
import type { HardState, Index } from "../../core/entry.ts";
import type { Persist } from "../../log_store.ts";
import { isFull } from "../../storage_error.ts";
import {
  BATCH_HEADER_BYTES,
  BatchBuffer,
  persistBytes,
  recordsAround,
  saltOf,
  SEAL_BYTES,
} from "./batch.ts";
import { nextIndexAfter, type SnapshotMark, withMark } from "./log_image.ts";
import {
  obsoleteSegments,
  SPARE_FILE,
  SPARE_TEMPORARY_FILE,
  type WalSegment,
} from "./segment_list.ts";
import { segmentHead } from "./segment_head.ts";
import type { DiskStep } from "./step.ts";
import type { WalEffect, WalInput, WalOptions, WalState } from "./wal_contract.ts";

/** A range of the staging buffer and its destination. */
interface Part {
  readonly file: string;
  readonly offset: number;
  readonly start: number;
  end: number;
}

/** The contents of one group commit. */
interface Staged {
  readonly buffer: BatchBuffer;
  readonly parts: Part[];
  /** The segments that this commit creates. */
  readonly newSegments: WalSegment[];
  /** The header and first batch of each new segment. */
  readonly heads: Uint8Array[];
  /** Whether any batch requires a sync. */
  sync: boolean;
  /** The last token to acknowledge, if any. */
  token: number | undefined;
}

/** The WAL's state machine. Steps are synchronous and deterministic. */
export class WalCore {
  readonly #options: WalOptions;
  readonly #salt: number;
  readonly #segments: Writable<WalSegment>[];
  #tail: number;
  #batchSeq: number;
  #chain: number;
  #nextIndex: Index;
  #hardState: HardState;
  #marks: readonly SnapshotMark[];
  #staged: Staged;
  #writing:
    | (Staged & { operation: number; lastSeq: number; mark: Index; syncs: boolean })
    | undefined;
  #freeBuffer: BatchBuffer | undefined;
  #background: { operation: number; ended: () => void } | undefined;
  #operation = 0;
  #durableSeq: number;
  /** Whether the last batch records that all earlier ones are durable. */
  #isDurabilityRecorded = false;
  #durableMark: Index;
  #compactThrough: Index = 0;
  #spare: boolean;
  #spareFailed = false;
  #closing: "" | "wanted" | "sealed" | "closed" = "";
  #poison: { error: unknown } | undefined;

  /**
   * @param state The recovered state, which must be durable.
   * @param options The options that recovery used.
   */
  constructor(state: WalState, options: WalOptions) {
    this.#options = options;
    this.#salt = saltOf(options.storageId, options.checksum);
    this.#segments = state.segments.map((segment) => ({ ...segment }));
    this.#tail = state.tail;
    this.#batchSeq = state.batchSeq;
    this.#durableSeq = state.batchSeq;
    this.#chain = state.chain;
    this.#nextIndex = state.nextIndex;
    this.#hardState = state.hardState;
    this.#marks = state.marks;
    this.#durableMark = state.marks.at(-1)?.index ?? 0;
    this.#spare = state.spare;
    this.#staged = this.#emptyStaged();
  }

  /** The index of the next entry. */
  get nextIndex(): Index {
    return this.#nextIndex;
  }

  /** The live segments, oldest first. */
  get segments(): readonly WalSegment[] {
    return this.#segments;
  }

  /** Staged bytes not yet submitted to the disk. */
  get stagedBytes(): number {
    return this.#staged.buffer.length;
  }

  /** Whether a write is in flight. */
  get writing(): boolean {
    return this.#writing !== undefined;
  }

  /**
   * Processes one input. The state is unchanged if it throws.
   *
   * @throws {RangeError} When an appended effect would leave a gap or is too large.
   * @throws {TypeError} When appending after `close` or a disk failure.
   */
  step(input: WalInput): readonly WalEffect[] {
    const effects: WalEffect[] = [];
    switch (input.type) {
      case "append":
        this.#append(input.effect);
        break;
      case "flush":
        this.#flush(effects);
        break;
      case "done":
        this.#done(input.operation, effects);
        break;
      case "failed":
        this.#failed(input.operation, input.error, effects);
        break;
      case "compact":
        this.#compactThrough = Math.max(this.#compactThrough, input.through);
        this.#maintain(effects);
        break;
      case "idle":
        this.#idle(effects);
        break;
      case "close":
        this.#close(effects);
        break;
      default:
        input satisfies never;
    }
    return effects;
  }

  #append(effect: Persist): void {
    if (this.#poison !== undefined || this.#closing !== "") {
      throw new TypeError(
        "Cannot append as the log must be open and its disk must not have failed",
      );
    }
    const next = nextIndexAfter(effect, this.#nextIndex);
    const [before, after] = recordsAround(effect);
    const empty = before.length + after.length + effect.entries.length === 0;
    if (!empty) {
      this.#rollIfFull(persistBytes(effect));
      this.#write(0, before, effect.entries, after);
      if (effect.hardState !== undefined) this.#hardState = effect.hardState;
      if (effect.snapshot !== undefined) this.#marks = withMark(this.#marks, effect.snapshot);
      this.#countEntries(effect, next);
      this.#isDurabilityRecorded = false;
      if (effect.sync) this.#staged.sync = true;
    }
    this.#staged.token = effect.token;
  }

  #countEntries({ entries }: Persist, next: Index): void {
    this.#nextIndex = next;
    const last = entries.at(-1);
    if (last === undefined) return;
    const active = this.#segments.at(-1)!;
    active.maxIndex = Math.max(active.maxIndex, last.index);
    active.entries += entries.length;
  }

  /** Rolls to a new segment if needed, always leaving space for the seal. */
  #rollIfFull(bytes: number): void {
    const active = this.#segments.at(-1)!;
    if (this.#tail + bytes + SEAL_BYTES <= active.capacity || this.#tail === active.start) return;
    const seal = { type: "seal", kind: "segment", entries: active.entries } as const;
    this.#write(0, [seal], [], []);
    this.#staged.sync = true;
    const seq = active.seq + 1;
    const { segment, head, chain } = segmentHead({
      seq,
      firstIndex: this.#nextIndex,
      batchSeq: this.#batchSeq,
      durableSeq: this.#durableSeq,
      chain: this.#chain,
      // Whether a recycled spare is used is only known at flush time. Assuming so is always safe.
      recycled: true,
      hardState: this.#hardState,
      marks: this.#marks,
    }, this.#options);
    this.#segments.push({ ...segment });
    this.#staged.newSegments.push(segment);
    this.#staged.heads.push(head);
    this.#batchSeq += 1;
    this.#chain = chain;
    this.#tail = segment.start;
  }

  #write(flags: number, ...records: BatchRecords): void {
    const { buffer, parts } = this.#staged;
    const active = this.#segments.at(-1)!;
    const file = active.name;
    const start = buffer.length;
    this.#batchSeq += 1;
    const position = {
      flags,
      seq: this.#batchSeq,
      durableSeq: this.#durableSeq,
      chain: this.#chain,
    };
    this.#chain = buffer.append(position, ...records);
    const part = parts.at(-1);
    if (part?.file === file) part.end = buffer.length;
    else parts.push({ file, offset: this.#tail, start, end: buffer.length });
    this.#tail += buffer.length - start;
    active.capacity = Math.max(active.capacity, this.#tail);
  }

  #flush(effects: WalEffect[]): void {
    const staged = this.#staged;
    if (this.#poison !== undefined || this.#writing !== undefined) return;
    if (staged.parts.length === 0) {
      if (staged.token !== undefined) effects.push({ type: "durable", token: staged.token });
      staged.token = undefined;
      return;
    }
    // A new segment needs the spare, which a background job may be creating.
    if (staged.newSegments.length > 0 && this.#background !== undefined) return;
    const steps: DiskStep[] = [];
    staged.newSegments.forEach((segment, i) => {
      const file = this.#spare ? SPARE_FILE : SPARE_TEMPORARY_FILE;
      if (!this.#spare) steps.push({ type: "create", file, sizeBytes: segment.capacity });
      this.#spare = false;
      this.#spareFailed = false;
      steps.push(
        { type: "write", file, offset: 0, bytes: staged.heads[i]! },
        { type: "sync", file },
        { type: "rename", from: file, to: segment.name },
        { type: "syncDirectory" },
      );
    });
    for (const { file, offset, start, end } of staged.parts) {
      steps.push({ type: "write", file, offset, bytes: staged.buffer.bytes.subarray(start, end) });
      if (staged.sync) steps.push({ type: "sync", file });
    }
    const operation = ++this.#operation;
    this.#writing = {
      ...staged,
      operation,
      lastSeq: this.#batchSeq,
      mark: this.#marks.at(-1)?.index ?? 0,
      syncs: staged.sync,
    };
    this.#staged = this.#emptyStaged();
    effects.push({ type: "job", job: { operation, lane: "log", steps } });
  }

  #done(operation: number, effects: WalEffect[]): void {
    if (this.#poison !== undefined) return;
    if (this.#writing?.operation === operation) {
      const { buffer, lastSeq, mark, syncs, token } = this.#writing;
      this.#writing = undefined;
      buffer.clear();
      this.#freeBuffer = buffer;
      if (syncs) {
        this.#durableSeq = lastSeq;
        this.#durableMark = mark;
      }
      if (token !== undefined) effects.push({ type: "durable", token });
    } else if (this.#background?.operation === operation) {
      const { ended } = this.#background;
      this.#background = undefined;
      ended();
    } else return;
    this.#flush(effects);
    this.#maintain(effects);
    this.#finish(effects);
  }

  #failed(operation: number, error: unknown, effects: WalEffect[]): void {
    if (this.#poison !== undefined) return;
    if (isFull(error) && this.#background?.operation === operation) {
      // Only preallocation needs space in the background, so this is not fatal. Allocation is
      // retried when the segment is needed.
      this.#background = undefined;
      const isFirst = !this.#spareFailed;
      this.#spareFailed = true;
      // Delete the partial spare, leaving space for the snapshot that allows compaction.
      const step = { type: "remove", file: SPARE_TEMPORARY_FILE } as const;
      if (isFirst) this.#beginBackground([step], effects, () => {});
      this.#flush(effects);
      this.#finish(effects);
      return;
    }
    this.#poison = { error };
    effects.push({ type: "poisoned", error });
    this.#finish(effects);
  }

  #idle(effects: WalEffect[]): void {
    if (this.#poison !== undefined || this.#closing !== "") return;
    if (
      this.#writing !== undefined || this.#staged.parts.length > 0 || this.#isDurabilityRecorded
    ) return;
    const { capacity } = this.#segments.at(-1)!;
    if (this.#tail + BATCH_HEADER_BYTES + SEAL_BYTES > capacity) return;
    // Sync any unsynced writes first. Only then may an empty batch report them as durable.
    this.#isDurabilityRecorded = this.#durableSeq === this.#batchSeq;
    this.#write(0, [], [], []);
    this.#staged.sync = true;
    this.#flush(effects);
  }

  #close(effects: WalEffect[]): void {
    if (this.#closing !== "") return;
    this.#closing = "wanted";
    this.#finish(effects);
  }

  /** Writes the seal after all other writes, and emits `closed` once idle. */
  #finish(effects: WalEffect[]): void {
    if (this.#closing === "" || this.#closing === "closed") return;
    if (this.#poison === undefined) {
      if (this.#writing !== undefined || this.#background !== undefined) return;
      if (this.#closing === "wanted") {
        this.#flush(effects);
        if (this.#writing !== undefined) return;
        this.#closing = "sealed";
        const { entries } = this.#segments.at(-1)!;
        this.#write(0, [{ type: "seal", kind: "clean", entries }], [], []);
        this.#staged.sync = true;
        this.#flush(effects);
        return;
      }
    }
    this.#closing = "closed";
    effects.push({ type: "closed" });
  }

  /** Starts a background job that drops one obsolete segment or preallocates a spare. */
  #maintain(effects: WalEffect[]): void {
    if (this.#poison !== undefined || this.#background !== undefined || this.#closing !== "") {
      return;
    }
    // Only one job at a time may use the spare files. Also, a segment may be dropped only after its
    // successor, which repeats its hard state and marks, is durable.
    if (this.#staged.newSegments.length > 0 || (this.#writing?.newSegments.length ?? 0) > 0) return;
    const through = Math.min(this.#compactThrough, this.#durableMark);
    const [obsolete] = obsoleteSegments(this.#segments, through);
    if (obsolete !== undefined) {
      const recycle = !this.#spare && obsolete.capacity === this.#options.segmentBytes;
      const step: DiskStep = recycle
        ? { type: "rename", from: obsolete.name, to: SPARE_FILE }
        : { type: "remove", file: obsolete.name };
      // Sync each removal before the next, so a crash cannot leave a gap between segments.
      this.#beginBackground([step, { type: "syncDirectory" }], effects, () => {
        this.#segments.shift();
        if (recycle) this.#spare = true;
      });
      return;
    }
    // Preallocate only once the active segment is a quarter full.
    if (this.#spare || this.#spareFailed || this.#tail * 4 < this.#options.segmentBytes) return;
    const sizeBytes = this.#options.segmentBytes;
    this.#beginBackground(
      [
        { type: "create", file: SPARE_TEMPORARY_FILE, sizeBytes },
        { type: "sync", file: SPARE_TEMPORARY_FILE },
        { type: "rename", from: SPARE_TEMPORARY_FILE, to: SPARE_FILE },
      ],
      effects,
      () => this.#spare = true,
    );
  }

  #beginBackground(steps: readonly DiskStep[], effects: WalEffect[], ended: () => void): void {
    const operation = ++this.#operation;
    this.#background = { operation, ended };
    effects.push({ type: "job", job: { operation, lane: "background", steps } });
  }

  #emptyStaged(): Staged {
    const buffer = this.#freeBuffer ?? new BatchBuffer(this.#options.checksum, this.#salt);
    this.#freeBuffer = undefined;
    return { buffer, parts: [], newSegments: [], heads: [], sync: false, token: undefined };
  }
}

type BatchRecords = Parameters<BatchBuffer["append"]> extends [unknown, ...infer Rest] ? Rest
  : never;
type Writable<T> = { -readonly [K in keyof T]: T[K] };
