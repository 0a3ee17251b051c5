/**
 * Between the entries of a provider and the messages of the service.
 *
 * @module
 */
import { Code, ConnectError } from "@connectrpc/connect";
import type { DataEntry } from "../cluster/handoff/provider.ts";
import { crc32 } from "../kit/machine_crc32.ts";
import { shown } from "../kit/pure/words.ts";
import type { KeyValue } from "./migration_pb.ts";

/** Of key and value together. */
export const MOST_ENTRY_BYTES: number = 1024 * 1024;

/** How far a stream is. */
export interface Cursor {
  readonly count: number;
  readonly checksum: number;
}

/** An entry's place, and its length. */
export interface Placed extends Cursor {
  readonly bytes: number;
}

/** Before the first entry. */
export const BEGINNING: Cursor = { count: 0, checksum: 0 };

const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });
/** Room for both lengths and a usual key. */
const scratch = new Uint8Array(4_096);
const lengths = new DataView(scratch.buffer);
const keyRoom = scratch.subarray(8);

function place(before: Cursor, key: string, value: Uint8Array): Placed {
  const long = 3 * key.length > keyRoom.length ? encoder.encode(key) : undefined;
  const keyBytes = long?.length ?? encoder.encodeInto(key, keyRoom).written;
  const bytes = keyBytes + value.length;
  if (bytes > MOST_ENTRY_BYTES) {
    throw new ConnectError(
      `the entry ${shown(key)} has ${bytes} bytes, more than 1 MiB`,
      Code.ResourceExhausted,
    );
  }
  lengths.setUint32(0, keyBytes);
  lengths.setUint32(4, value.length);
  let checksum = crc32(scratch.subarray(0, long ? 8 : 8 + keyBytes), before.checksum);
  if (long !== undefined) checksum = crc32(long, checksum);
  if (value.length > 0) checksum = crc32(value, checksum); // zlib may take no bytes for "begin anew"
  return { count: before.count + 1, checksum, bytes };
}

/** What an export yielded, as a message with bytes of its own. @throws {Error} When it is no entry. */
export function toMessage(
  before: Cursor,
  entry: unknown,
): { readonly at: Placed; readonly message: KeyValue } {
  const [key, given] = Array.isArray(entry) && entry.length === 2 ? entry : [];
  const isText = (one: unknown) => typeof one === "string" && one.isWellFormed();
  const text = isText(given);
  if (!isText(key) || !(text || given instanceof Uint8Array)) {
    throw new TypeError(
      `it must yield [key, string or Uint8Array] in valid Unicode, and did not at ${shown(key)}`,
    );
  }
  const value = text ? encoder.encode(given) : new Uint8Array(given);
  const at = place(before, key, value);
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

/** A message, as an import takes it. @throws {ConnectError} When it is not what it says of itself. */
export function toEntry(
  before: Cursor,
  { key, value, text, sequence, checksum }: KeyValue,
): { readonly at: Placed; readonly entry: DataEntry } {
  const at = place(before, key, value);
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
