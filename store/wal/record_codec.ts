/**
 * The records of file format 2. Changes, commit indexes and a snapshot's entries are binary, as
 * parsing them as JSON takes a third of a restart. Rare records are JSON.
 *
 * @module
 */
import type { Codec, Reader, Writer } from "../../transport/rpc/encoding.ts";
import type { PackedChange, WalRecord } from "../core/records.ts";
import { entriesCodec, writesCodec } from "../wire/entry_codec.ts";

const JSON_RECORD = 0, CHANGE = 1, COMMIT = 2, ENTRIES = 3;

export const recordCodec: Codec<WalRecord> = {
  write(writer, record) {
    if (typeof record[0] === "number") {
      const partition = record[0], body = record[1];
      if (body[0] === "done") {
        writer.uint(COMMIT);
        writer.uint(partition);
        return writer.uint(body[1]);
      }
      if (body[0] === "change" && body[1][3].every((write) => fits(write[0], write[2]))) {
        writer.uint(CHANGE);
        writer.uint(partition);
        return writeChange(writer, body[1]);
      }
      if (body[0] === "entries" && body[1].every((entry) => fits(entry[0], entry[3]))) {
        writer.uint(ENTRIES);
        writer.uint(partition);
        entriesCodec.write(writer, body[1]);
        return writer.string(JSON.stringify(body[2]));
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

/** A key with a lone surrogate would be written as UTF-16, which could imitate a batch. */
function fits(key: string, expiresAtMs: number = 1): boolean {
  return key.isWellFormed() && Number.isSafeInteger(expiresAtMs) && expiresAtMs > 0;
}

function writeChange(writer: Writer, change: PackedChange): void {
  const { 0: position, 1: epoch, 2: timeMs, 3: writes, 4: request, 5: result } = change;
  writer.uint(position);
  writer.float(epoch);
  writer.float(timeMs);
  writesCodec.write(writer, writes);
  writer.uint(request === null ? 0 : 1);
  if (request !== null) {
    writer.symbol(request[0]);
    writer.uint(request[1]);
    writer.uint(request[2]);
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
