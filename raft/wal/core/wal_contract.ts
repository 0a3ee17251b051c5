/**
 * The inputs and effects of the write-ahead log's state machine.
 *
 * @module
 */
import type { HardState, Index } from "../../core/entry.ts";
import type { Persist } from "../../log_store.ts";
import type { Checksum } from "./checksum.ts";
import type { SnapshotMark } from "./log_image.ts";
import type { WalSegment } from "./segment_list.ts";
import type { DiskJob } from "./step.ts";

/** An input to the log. */
export type WalInput =
  /** Stages an effect. The caller sends `flush` after the last one of a group. */
  | { readonly type: "append"; readonly effect: Persist }
  /** Writes staged batches. If a write is in flight, its completion does so. */
  | { readonly type: "flush" }
  /** A job is done. */
  | { readonly type: "done"; readonly operation: number }
  /** A job's step failed, and its later steps did not run. */
  | { readonly type: "failed"; readonly operation: number; readonly error: unknown }
  /** Entries up to `through` are no longer needed. */
  | { readonly type: "compact"; readonly through: Index }
  /** There were no recent appends, so record on disk that all batches are durable. */
  | { readonly type: "idle" }
  /** Seals and closes the log. */
  | { readonly type: "close" };

/** An action that the driver must perform, in order. */
export type WalEffect =
  /** Perform the job, and respond with `done` or `failed`. */
  | { readonly type: "job"; readonly job: DiskJob }
  /** All effects through this token are written, and durable unless they have `sync: false`. */
  | { readonly type: "durable"; readonly token: number }
  /** The disk failed. No further writes are made or acknowledged. */
  | { readonly type: "poisoned"; readonly error: unknown }
  /** The log is closed. */
  | { readonly type: "closed" };

/** The log's state after recovery. */
export interface WalState {
  /** The segments, oldest first. The last is active. */
  readonly segments: readonly WalSegment[];
  /** The write offset in the active segment. */
  readonly tail: number;
  /** The last batch's sequence number. */
  readonly batchSeq: number;
  /** The last batch's checksum. */
  readonly chain: number;
  /** The index of the next entry. */
  readonly nextIndex: Index;
  readonly hardState: HardState;
  /** Snapshot marks, newest last. */
  readonly marks: readonly SnapshotMark[];
  /** Whether a preallocated spare segment exists. */
  readonly spare: boolean;
}

/** Settings of the log's core. */
export interface WalOptions {
  /** The 16-byte storage ID. */
  readonly storageId: Uint8Array;
  /** The segment size. An oversized batch extends its segment. */
  readonly segmentBytes: number;
  /** The checksum for new segments. */
  readonly checksum: Checksum;
}
