/**
 * A tail is the uncommitted end of a log, which the partition has continued without. It is saved as
 * a journal of its own, with one replica that has only those changes.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { writeAtomically } from "../../../kit/files/file_system.ts";
import type { Change } from "../core/change.ts";
import { packChange, type WalRecord } from "../core/replica/records.ts";
import { BodyEncoder } from "./batch_body.ts";
import { encodeBatch, encodeHeader } from "./batches.ts";
import type { Folder } from "./folder.ts";

/** The id of every replica in a file of tails. */
export const TAIL_REPLICA = "tail";

const MAX_BATCH_LENGTH = 4 * 1024 * 1024;

/** The end of one partition's log. */
export interface Tail {
  readonly partition: number;
  /** See `LocalReplica.storedSince`. */
  readonly storedSince: number;
  /** Consecutive, and at least one. */
  readonly changes: readonly Change[];
}

/** Writes the tails of different partitions as the only log of a folder. */
export async function writeTails(
  { files, directory }: Folder,
  lineage: string,
  tails: readonly Tail[],
): Promise<void> {
  const batches = [encodeBatch(encodeHeader(0), 0)];
  const encoder = new BodyEncoder();
  let offset = batches[0]!.length;
  const endBatch = () => {
    batches.push(encodeBatch(encoder.take(), offset));
    offset += batches.at(-1)!.length;
  };
  encoder.add(["cluster", lineage]);
  for (const record of tails.flatMap(recordsOf)) {
    if (encoder.length > MAX_BATCH_LENGTH) endBatch();
    encoder.add(record);
  }
  endBatch();
  // Without a batch after it, damage to the last would pass for a torn write.
  endBatch();
  await writeAtomically(files, directory, { name: "log-1", bytes: Buffer.concat(batches) });
}

function recordsOf({ partition, storedSince, changes }: Tail): WalRecord[] {
  const { position, epoch, timeMs } = changes[0]!;
  return [
    ["make", partition, TAIL_REPLICA, storedSince, false],
    [partition, ["begin", { position: position - 1, reign: epoch }, timeMs, [0, 0]]],
    ...changes.map((change): WalRecord => [partition, ["change", packChange(change)]]),
    [partition, ["whole"]],
  ];
}
