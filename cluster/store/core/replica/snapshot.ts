/**
 * Fuzzy snapshots: a replica is read in chunks while it changes. Replaying the changes since the
 * start makes the result exact.
 *
 * @module
 */
import { END_CURSOR, type Table } from "../../table/table.ts";
import type { ClientRecord, SnapshotChunk, SnapshotEntry } from "../replication/messages.ts";
import { beginRecord, packChange, type ReplicaRecord } from "./records.ts";
import type { Replica } from "./replica.ts";
import { timelinesUpTo } from "../replication/timelines.ts";

/** A larger entry starts a chunk. A page ends only with a bucket, whose entries together could exceed a message. */
const LARGE_ENTRY_BYTES = 2 * 1024 * 1024;

/** Yields entries and deduplication records in chunks of about `chunkBytes()`. */
export function* chunksOf(
  replica: Replica,
  chunkBytes: () => number,
  includes: (namespace: string) => boolean = () => true,
): Generator<Pick<SnapshotChunk, "entries" | "clients" | "isLast">> {
  let entries: SnapshotEntry[] = [];
  let clients: [string, ClientRecord][] = [];
  let freeBytes = chunkBytes();
  const take = (isLast: boolean) => {
    const chunk = { entries, clients, isLast };
    [entries, clients, freeBytes] = [[], [], chunkBytes()];
    return chunk;
  };
  const add = (table: Table, slot: number) => {
    const entry = [table.keyAt(slot), table.textAt(slot), table.positionAt(slot)] as const;
    const expiresAtMs = table.expiry.get(slot);
    entries.push(expiresAtMs === Infinity ? entry : [...entry, expiresAtMs]);
    freeBytes -= table.bytesAt(slot);
  };
  for (const table of [...replica.entries.tables.values()]) {
    if (!includes(table.prefix)) continue;
    for (let cursor = 0; cursor < END_CURSOR;) {
      const page = table.scan(cursor, freeBytes);
      cursor = page.cursor;
      const largeKeys: string[] = [];
      for (const slot of page.slots) {
        if (table.bytesAt(slot) > LARGE_ENTRY_BYTES) largeKeys.push(table.keyAt(slot));
        else add(table, slot);
      }
      for (const key of largeKeys) {
        if (entries.length > 0) yield take(false);
        // The table may have changed meanwhile.
        const slot = table.find(key);
        if (slot >= 0) add(table, slot);
      }
      if (freeBytes <= 0) yield take(false);
    }
  }
  for (const record of replica.deduplication.records()) {
    clients.push(record);
    freeBytes -= 64 + record[0].length + (record[1].done[0]![1]?.length ?? 0);
    if (freeBytes <= 0) yield take(false);
  }
  yield take(true);
}

/** The records that rebuild a replica. Its log is captured now; its entries are read lazily. */
export function recordsOf(replica: Replica, chunkBytes: number): Iterable<ReplicaRecord> {
  const { log, lastWrite } = replica;
  const position = log.commitIndex;
  const history = replica.timelines.length === 0
    ? undefined
    : { timelines: timelinesUpTo(replica.timelines, position), lastWrite };
  const head: ReplicaRecord[] = [
    beginRecord(log.markAt(position), replica.timeMs, replica.snapshot, history),
    ["reign", replica.epoch],
    ...log.after(position, Infinity).map((change) => ["change", packChange(change)] as const),
    ...replica.isComplete ? [["whole"] as const] : [],
  ];
  return (function* () {
    yield* head;
    for (const { entries, clients } of chunksOf(replica, () => chunkBytes)) {
      yield ["entries", entries, clients] as const;
    }
  })();
}
