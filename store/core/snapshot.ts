/**
 * Fuzzy snapshots: a replica is read in chunks while it changes. Replaying the changes since the
 * start makes the result exact.
 *
 * @module
 */
import { END_CURSOR } from "../table/table.ts";
import type { ClientRecord, SnapshotChunk, SnapshotEntry } from "./messages.ts";
import { packChange, type ReplicaRecord } from "./records.ts";
import type { Replica } from "./replica.ts";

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
  for (const table of [...replica.entries.tables.values()]) {
    if (!includes(table.prefix)) continue;
    for (let cursor = 0; cursor < END_CURSOR;) {
      const page = table.scan(cursor, freeBytes);
      cursor = page.cursor;
      for (const slot of page.slots) {
        const entry = [table.keyAt(slot), table.textAt(slot), table.positionAt(slot)] as const;
        const expiresAtMs = table.expiry.get(slot);
        entries.push(expiresAtMs === Infinity ? entry : [...entry, expiresAtMs]);
        freeBytes -= table.bytesAt(slot);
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
  const { log } = replica;
  const { position, epoch } = log.markAt(log.commitIndex);
  const head: ReplicaRecord[] = [
    ["begin", { position, reign: epoch }, replica.timeMs, replica.snapshot],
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
