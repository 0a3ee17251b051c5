/**
 * The records from which a replica is rebuilt after a restart. Their tags are part of the file
 * format. Format 2 adds trailing fields to format 1: expiry times, results and histories.
 *
 * @module
 */
import type { Change, Mark, RequestId } from "../change.ts";
import type { ReplicaId, SnapshotChunk, SnapshotId } from "../replication/messages.ts";
import type { Timeline } from "../replication/timelines.ts";

/** A change without field names. */
export type PackedChange = readonly [
  position: number,
  epoch: number,
  timeMs: number,
  writes: Change["writes"],
  request: RequestId | null,
  result?: string | null,
];

/** What a replica remembers of the changes before its log. */
export interface StoredHistory {
  readonly timelines: readonly Timeline[];
  /** The last change with writes. */
  readonly lastWrite: Mark;
}

/** One transition of a replica. `reign` is the stored name of the leader epoch. */
export type ReplicaRecord =
  | readonly [
    type: "begin",
    from: { position: number; reign: number },
    timeMs: number,
    snapshot: SnapshotId,
    history?: StoredHistory,
  ]
  | readonly [type: "entries", entries: SnapshotChunk["entries"], clients: SnapshotChunk["clients"]]
  | readonly [type: "change", change: PackedChange]
  | readonly [type: "reign", epoch: number]
  | readonly [type: "whole"]
  /** Nothing waits for its sync, since the next leader announces the commit index again. */
  | readonly [type: "done", commitIndex: number];

/** A record of the write-ahead log. */
export type WalRecord =
  | readonly [partition: number, record: ReplicaRecord]
  | readonly [type: "cluster", lineage: string]
  | readonly [
    type: "make",
    partition: number,
    id: ReplicaId,
    storedSince: number,
    isComplete: boolean,
    recoveryVersion?: number,
  ]
  | readonly [type: "rename", partition: number, id: ReplicaId, recoveryVersion?: number]
  | readonly [type: "drop", partition: number];

/** The record that empties a replica. Its log continues after `from`. */
export function beginRecord(
  from: Mark,
  timeMs: number,
  snapshot: SnapshotId,
  history: StoredHistory | undefined,
): ReplicaRecord {
  const head = ["begin", { position: from.position, reign: from.epoch }, timeMs, snapshot] as const;
  return history === undefined ? head : [...head, history];
}

export function packChange(
  { position, epoch, timeMs, writes, request, result }: Change,
): PackedChange {
  return result === undefined
    ? [position, epoch, timeMs, writes, request ?? null]
    : [position, epoch, timeMs, writes, request ?? null, result];
}

export function unpackChange(packed: PackedChange): Change {
  const { 0: position, 1: epoch, 2: timeMs, 3: writes, 4: request, 5: result } = packed;
  return { position, epoch, timeMs, writes, request: request ?? undefined, result };
}
