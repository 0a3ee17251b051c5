/**
 * The writes of a change and the entries of a snapshot. Messages and store files share these
 * encodings, so a change here changes both formats.
 *
 * @module
 */
import { tuple } from "../../../kit/pure/tuple.ts";
import type { Codec } from "../../../transport/rpc/encoding.ts";
import { KEEP_VALUE, type Write } from "../core/change.ts";
import type { SnapshotEntry } from "../core/replication/messages.ts";

export const writesCodec: Codec<readonly Write[]> = {
  write(writer, writes) {
    writer.uint(writes.length);
    for (const write of writes) {
      writer.string(write[0]);
      writer.string(write[1] === KEEP_VALUE ? undefined : write[1]);
      const expiresAtMs = write.length > 2 ? write[2] : undefined;
      writer.uint(expiresAtMs ?? 0);
    }
  },
  read(reader) {
    const writes = Array<Write>(reader.count()); // with `new`, V8 could pretenure it
    for (let i = 0; i < writes.length; i++) {
      const key = reader.string();
      const read = reader.optionalString();
      const text = read === undefined ? KEEP_VALUE : read;
      const expiresAtMs = reader.uint();
      writes[i] = expiresAtMs === 0 ? tuple(key, text) : tuple(key, text, expiresAtMs);
    }
    return writes;
  },
};

export const entriesCodec: Codec<readonly SnapshotEntry[]> = {
  write(writer, entries) {
    writer.uint(entries.length);
    for (const { 0: key, 1: text, 2: position, 3: expiresAtMs } of entries) {
      writer.string(key);
      writer.string(text);
      writer.uint(position);
      writer.uint(expiresAtMs ?? 0);
    }
  },
  read(reader) {
    const entries = new Array<SnapshotEntry>(reader.count());
    for (let i = 0; i < entries.length; i++) {
      const key = reader.string(), text = reader.string(), position = reader.uint();
      const expiresAtMs = reader.uint();
      entries[i] = expiresAtMs === 0 ? [key, text, position] : [key, text, position, expiresAtMs];
    }
    return entries;
  },
};
