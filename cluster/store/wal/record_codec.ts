/**
 * The records of file format 2. Changes, commit indexes and a snapshot's entries are binary, as
 * parsing them as JSON takes a third of a restart. Rare records are JSON.
 *
 * @module
 */
import type { Codec, Reader, Writer } from "../../../transport/rpc/encoding.ts";
import type { Write } from "../core/change.ts";
import type { SnapshotEntry } from "../core/replication/messages.ts";
import type { PackedChange, WalRecord } from "../core/replica/records.ts";
import { entriesCodec, writesCodec } from "../wire/entry_codec.ts";

const JSON_RECORD = 0, CHANGE = 1, COMMIT = 2, ENTRIES = 3;
/** Leaves 64 MiB of a record to the results of requests. */
const MAX_JSON_LENGTH = 16 * 1024 * 1024;

export const recordCodec: Codec<WalRecord> = {
  write(writer, record) {
    if (typeof record[0] === "number") {
      const partition = record[0], body = record[1];
      if (body[0] === "done") {
        writer.uint(COMMIT);
        writer.uint(partition);
        return writer.uint(body[1]);
      }
      if (body[0] === "change" && isBinary(writesOf(body[1]), 2)) {
        writer.uint(CHANGE);
        writer.uint(partition);
        return writeChange(writer, body[1]);
      }
      if (body[0] === "entries" && isBinary(body[1], 3)) {
        const { 1: entries, 2: clients } = body;
        writer.uint(ENTRIES);
        writer.uint(partition);
        entriesCodec.write(writer, entries);
        return writer.string(JSON.stringify(clients));
      }
    }
    writer.uint(JSON_RECORD);
    writer.string(JSON.stringify(record));
  },
  read(reader) {
    switch (reader.uint()) {
      case CHANGE:
        return [reader.uint(), ["change", readChange(reader)]];
      case COMMIT:
        return [reader.uint(), ["done", reader.uint()]];
      case ENTRIES:
        return [reader.uint(), ["entries", entriesCodec.read(reader), JSON.parse(reader.string())]];
      case JSON_RECORD:
        return JSON.parse(reader.string());
      default:
        return reader.fail("a record's type is unknown");
    }
  },
};

/**
 * A key with a lone surrogate would be written as UTF-16, which could imitate a batch. That is
 * accepted only where JSON, with up to six bytes for a character, could exceed the size of a record.
 *
 * @param expiry The index of an item's expiry time.
 */
function isBinary(items: readonly (Write | SnapshotEntry)[], expiry: 2 | 3): boolean {
  let isWellFormed = true;
  for (const item of items) {
    const expiresAtMs = item[expiry] ?? 1;
    if (!Number.isSafeInteger(expiresAtMs) || expiresAtMs <= 0) return false;
    isWellFormed &&= item[0].isWellFormed();
  }
  if (isWellFormed) return true;
  const length = items.reduce((sum, [key, text]) => sum + 8 + key.length + (text || "").length, 0);
  return length > MAX_JSON_LENGTH;
}

function writesOf(change: PackedChange): readonly Write[] {
  return change[3];
}

function writeChange(writer: Writer, change: PackedChange): void {
  const { 0: position, 1: epoch, 2: timeMs, 3: writes, 4: request, 5: result } = change;
  writer.uint(position);
  writer.float(epoch);
  writer.float(timeMs);
  writesCodec.write(writer, writes);
  writer.uint(request === null ? 0 : 1);
  if (request !== null) {
    const { 0: client, 1: sequence, 2: oldest } = request;
    writer.symbol(client);
    writer.uint(sequence);
    writer.uint(oldest);
  }
  writer.string(result);
}

function readChange(reader: Reader): PackedChange {
  const position = reader.uint(), epoch = reader.float(), timeMs = reader.float();
  const writes = writesCodec.read(reader);
  const request = reader.uint() === 0
    ? null
    : [reader.symbol(), reader.uint(), reader.uint()] as const;
  const result = reader.optionalString();
  return result === undefined
    ? [position, epoch, timeMs, writes, request]
    : [position, epoch, timeMs, writes, request, result];
}
