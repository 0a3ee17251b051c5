import type { WalRecord } from "../core/replica/records.ts";
import { type Body, BodyEncoder } from "./batch_body.ts";
import { encodeBatch, encodeHeader } from "./batches.ts";
import type { Folder } from "./folder.ts";

/** Options of {@link writeSnapshot}. */
export interface SnapshotOptions {
  /** The number of the log that started when `records` was captured. */
  readonly number: number;
  readonly records: Iterable<WalRecord>;
  /** Syncs that log, and returns its length. The fuzzy snapshot is consistent only together with it. */
  readonly syncLog: () => Promise<number>;
  readonly signal: AbortSignal;
}

const MAX_BATCH_LENGTH = 64 * 1024;
/** Synced in steps, so that the log's syncs never wait behind much of it. */
const SYNC_BYTES = 4 * 1024 * 1024;

/** Writes a snapshot atomically, in the background. @returns Its size in bytes. */
export async function writeSnapshot(
  { files, directory }: Folder,
  { number, records, syncLog, signal }: SnapshotOptions,
): Promise<number> {
  const path = `${directory}/snapshot-${number}`;
  const file = await files.open(`${path}.tmp`, "create");
  let offset = 0;
  let synced = 0;
  const write = async (body: Body) => {
    signal.throwIfAborted();
    const bytes = encodeBatch(body, offset);
    await file.write(bytes, offset);
    offset += bytes.length;
    if (offset - synced < SYNC_BYTES) return;
    await file.sync();
    synced = offset;
  };
  try {
    await write(encodeHeader(0));
    const encoder = new BodyEncoder();
    for (const record of records) {
      encoder.add(record);
      if (encoder.length >= MAX_BATCH_LENGTH) await write(encoder.take());
    }
    await write(encoder.take());
    await write(encodeHeader(await syncLog()));
    await file.sync();
    await file.close();
    await files.rename(`${path}.tmp`, path);
  } catch (error) {
    await file.close();
    await files.remove(`${path}.tmp`);
    throw error;
  }
  await files.syncDirectory(directory);
  return offset;
}
