/**
 * Converts between provider entries and gRPC messages.
 *
 * @module
 */
import { Code, ConnectError } from "@connectrpc/connect";
import type { DataEntry } from "../cluster/member/handoff/provider.ts";
import { crc32 } from "../kit/machine_crc32.ts";
import { shown } from "../kit/pure/words.ts";
import type { KeyValue } from "./migration_pb.ts";

/** The limit for key and value together. */
export const MAX_ENTRY_BYTES: number = 1024 * 1024;

/** A position in a stream. */
export interface Cursor {
  readonly count: number;
  readonly checksum: number;
}

/** An entry's position and size. */
export interface EntryPosition extends Cursor {
  readonly bytes: number;
}

/** Before the first entry. */
export const BEGINNING: Cursor = { count: 0, checksum: 0 };

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
/** Room for both lengths and a usual key. */
const scratch = new Uint8Array(4_096);
const lengths = new DataView(scratch.buffer);
const keyBuffer = scratch.subarray(8);

function advance(before: Cursor, key: string, value: Uint8Array): EntryPosition {
  const long = 3 * key.length > keyBuffer.length ? encoder.encode(key) : undefined;
  const keyBytes = long?.length ?? encoder.encodeInto(key, keyBuffer).written;
  const bytes = keyBytes + value.length;
  if (bytes > MAX_ENTRY_BYTES) {
    throw new ConnectError(
      `the entry ${shown(key)} has ${bytes} bytes, more than 1 MiB`,
      Code.ResourceExhausted,
    );
  }
  lengths.setUint32(0, keyBytes);
  lengths.setUint32(4, value.length);
  let checksum = crc32(scratch.subarray(0, long ? 8 : 8 + keyBytes), before.checksum);
  if (long !== undefined) checksum = crc32(long, checksum);
  if (value.length > 0) checksum = crc32(value, checksum); // zlib may reset the checksum on empty input
  return { count: before.count + 1, checksum, bytes };
}

/** Copies an exported entry into a message. @throws {Error} When it is no entry. */
export function toMessage(
  before: Cursor,
  entry: unknown,
): { readonly at: EntryPosition; readonly message: KeyValue } {
  const [key, given] = Array.isArray(entry) && entry.length === 2 ? entry : [];
  const isText = (one: unknown) => typeof one === "string" && one.isWellFormed();
  const text = isText(given);
  if (!isText(key) || !(text || given instanceof Uint8Array)) {
    throw new TypeError(
      `it must yield [key, string or Uint8Array] in valid Unicode, and did not at ${shown(key)}`,
    );
  }
  const value = text ? encoder.encode(given) : new Uint8Array(given);
  const at = advance(before, key, value);
  return {
    at,
    message: {
      $typeName: "clusterkit.KeyValue",
      key,
      value,
      text,
      sequence: at.count,
      checksum: at.checksum,
    },
  };
}

/** Decodes a message. @throws {ConnectError} If its sequence number, checksum or encoding is wrong. */
export function toEntry(
  before: Cursor,
  { key, value, text, sequence, checksum }: KeyValue,
): { readonly at: EntryPosition; readonly entry: DataEntry } {
  const at = advance(before, key, value);
  if (sequence !== 0 && sequence !== at.count) {
    throw new ConnectError(
      `entry ${sequence} came in the place of entry ${at.count}`,
      Code.DataLoss,
    );
  }
  if (checksum !== undefined && checksum !== at.checksum) {
    throw new ConnectError(
      `the checksum at entry ${at.count} is ${at.checksum}, not ${checksum}`,
      Code.DataLoss,
    );
  }
  try {
    return { at, entry: [key, text ? decoder.decode(value) : value] };
  } catch {
    throw new ConnectError(
      `the value of ${shown(key)} is no UTF-8: leave 'text' out`,
      Code.InvalidArgument,
    );
  }
}
