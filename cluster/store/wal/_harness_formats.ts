// @ts-nocheck: test code
/**
 * Writes journals as earlier releases did: in format 1, or without timelines.
 *
 * @module
 */
import { Buffer } from "node:buffer";
import { writeAtomically } from "../../../kit/files/file_system.ts";
import { timelineOf } from "../core/replication/timelines.ts";
import { unpackChange, type WalRecord } from "../core/replica/records.ts";
import { type Body, BodyEncoder, decodeBody } from "./batch_body.ts";
import { BatchReader, decodeHeader, encodeBatch } from "./batches.ts";
import { type Folder, journalFiles } from "./folder.ts";

const json = (value: unknown): Body => [Buffer.from(JSON.stringify(value))];

/** The header of a file of any format. */
export const headerIn = (format: number, logBytes: number): Body => json({ format, logBytes });

/** The body of a batch of records. */
export function bodyIn(format: number, records: readonly WalRecord[]): Body {
  if (format === 1) return json(records);
  const encoder = new BodyEncoder();
  for (const record of records) encoder.add(record);
  return encoder.take();
}

/** Rewrites each file of a stopped journal as protocol level 8 or lower left it, batch by batch. */
export async function ageJournal(folder: Folder, format: number): Promise<void> {
  const { files, directory } = folder;
  let logBytes = 0;
  for (const name of await journalFiles(folder)) {
    const file = await files.open(`${directory}/${name}`, "read");
    const reader = new BatchReader(file, await file.sizeBytes());
    let bytes = Buffer.alloc(0);
    for (let body; (body = await reader.next());) {
      const records = [], isHeader = decodeHeader(body) !== undefined;
      if (!isHeader) decodeBody(body, (record) => records.push(withoutTimelines(record)));
      const aged = isHeader ? headerIn(format, logBytes) : bodyIn(format, records);
      bytes = Buffer.concat([bytes, encodeBatch(aged, bytes.length)]);
    }
    await file.close();
    await writeAtomically(files, directory, { name, bytes });
    if (name.startsWith("log-")) logBytes = bytes.length;
  }
}

/** The first change of a timeline becomes the empty change with which an epoch began. */
function withoutTimelines(record: WalRecord): WalRecord {
  const [partition, body] = record;
  if (typeof partition !== "number") return record;
  if (body[0] === "begin") return [partition, body.slice(0, 4)];
  const beginsTimeline = body[0] === "change" && timelineOf(unpackChange(body[1])) !== undefined;
  return beginsTimeline ? [partition, ["change", body[1].slice(0, 5)]] : record;
}
