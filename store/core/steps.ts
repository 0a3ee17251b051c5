/**
 * What happens to a copy, as it is written to a disk: the same steps make the same copy again.
 *
 * @module
 */
import type { Attempt, Change, Mark, Piece, RequestId } from "./change.ts";

/** A change without the names of its fields. */
export type PackedChange = readonly [
  position: number,
  reign: number,
  timeMs: number,
  sets: Change["sets"],
  by: RequestId | null,
];

/** One step of a copy. */
export type CopyStep =
  | readonly [type: "begin", from: Mark, timeMs: number, attempt: Attempt]
  | readonly [type: "entries", entries: Piece["entries"], writers: Piece["writers"]]
  | readonly [type: "change", change: PackedChange]
  | readonly [type: "reign", reign: number]
  | readonly [type: "whole"]
  /** Nobody waits for this one to be synced: the next leader says it again. */
  | readonly [type: "done", position: number];

export function packChange({ position, reign, timeMs, sets, by }: Change): PackedChange {
  return [position, reign, timeMs, sets, by ?? null];
}

export function unpackChange([position, reign, timeMs, sets, by]: PackedChange): Change {
  return { position, reign, timeMs, sets, by: by ?? undefined };
}
