import { Buffer } from "node:buffer";
import type { BackupEntry } from "./format.ts";

/** A batch of this size fits a message and a change, however it is escaped. */
export const BATCH_BYTES: number = 2 * 1024 * 1024;

/** The size of an entry in UTF-8, with its punctuation and expiry time. */
export function bytesOfEntry([key, text]: BackupEntry): number {
  return Buffer.byteLength(key) + Buffer.byteLength(text) + 24;
}

/** Splits entries into batches of at most {@link BATCH_BYTES}. A larger entry is alone in its batch. */
export function batchesOf(entries: readonly BackupEntry[]): BackupEntry[][] {
  const batches: BackupEntry[][] = [];
  let bytes = Infinity;
  for (const entry of entries) {
    const entryBytes = bytesOfEntry(entry);
    if ((bytes += entryBytes) <= BATCH_BYTES) batches.at(-1)!.push(entry);
    else {
      batches.push([entry]);
      bytes = entryBytes;
    }
  }
  return batches;
}
