import type { StoredRow } from "../../../coordination/core/persistence/partition_storage.ts";
import { type Change, expiresAtMsOf, KEEP_VALUE, resultOf } from "../change.ts";
import { isNamed, RETENTION_MS } from "../replica/deduplication.ts";
import type { ClientRecord, SnapshotChunk } from "../replication/messages.ts";
import type { Replica } from "../replica/replica.ts";
import { encodeClient, type Header } from "./header.ts";
import type { PersistencePolicy } from "./policy.ts";

const ROW_OVERHEAD_BYTES = 64;
/** Keeps a head below the size at which PostgreSQL compresses a row. */
const MAX_INLINE_BYTES = 1_400;

/** Turns changes and snapshot chunks of one partition into rows. The last write of a key wins. */
export class Batch {
  bytes: number = ROW_OVERHEAD_BYTES;
  readonly #replica: Replica;
  readonly #policy: PersistencePolicy;
  readonly #entries = new Map<string, StoredRow>();
  readonly #clients = new Set<string>();
  #requests: Map<string, ClientRecord> | undefined;

  constructor(replica: Replica, policy: PersistencePolicy) {
    this.#replica = replica;
    this.#policy = policy;
  }

  addChange(change: Change): void {
    const { writes, position, request, timeMs } = change;
    for (const write of writes) {
      const key = write[0], text = write[1], expiresAtMs = expiresAtMsOf(write);
      if (text !== KEEP_VALUE) this.#addEntry(key, text, position, expiresAtMs);
      else {
        const earlier = this.#entries.get(key);
        this.#addEntry(key, earlier?.text, earlier?.position ?? 0, expiresAtMs);
      }
    }
    if (request === undefined) return;
    const result = resultOf(change);
    this.bytes += result?.length ?? 0;
    if (isNamed(request[0])) {
      this.#addRequest(request[0], { oldest: 1, timeMs, done: [[1, result]] });
    } else this.#clients.add(request[0]);
  }

  addChunk({ entries, clients }: Pick<SnapshotChunk, "entries" | "clients">): void {
    for (const { 0: key, 1: text, 2: position, 3: expiresAtMs } of entries) {
      this.#addEntry(key, text, position, expiresAtMs ?? Infinity);
    }
    for (const [name, record] of clients) {
      if (isNamed(name)) this.#addRequest(name, record);
      else this.#clients.add(name);
    }
  }

  /** The rows, and the header that follows `before` once the log is stored up to `position`. */
  finish(before: Header, position: number): { header: Header; rows: StoredRow[] } {
    const { log } = this.#replica;
    const timeMs = log.at(position)?.timeMs ?? this.#replica.timeMs;
    const clients = this.#clientsAt(position);
    for (const [name, record] of before.clients) {
      if (!clients.has(name) && record.timeMs + RETENTION_MS > timeMs) clients.set(name, record);
    }
    let freeBytes = MAX_INLINE_BYTES;
    for (const [name, record] of clients) {
      let bytes = name.length + 24;
      for (const request of record.done) bytes += 4 + (request[1]?.length ?? 0);
      if (bytes <= freeBytes) freeBytes -= bytes;
      else {
        clients.delete(name);
        this.#addRequest(name, record);
      }
    }
    const rows = [...this.#entries.values()];
    let { requestsUntilMs } = before;
    for (const [key, record] of this.#requests ?? []) {
      const expiresAtMs = record.timeMs + RETENTION_MS;
      requestsUntilMs = Math.max(requestsUntilMs, expiresAtMs);
      rows.push({ isRequest: true, key, text: encodeClient(record), position: 0, expiresAtMs });
    }
    const { origin, copy, hasGarbage } = before;
    const policy = this.#policy.version, epoch = log.epochAt(position)!;
    const header = {
      origin,
      copy,
      policy,
      position,
      epoch,
      timeMs,
      requestsUntilMs,
      hasGarbage,
      clients,
    };
    return { header, rows };
  }

  /** All requests that this batch's clients may still retry, committed or not. */
  #clientsAt(position: number): Map<string, ClientRecord> {
    const { log, deduplication } = this.#replica;
    const clients = new Map<string, ReturnType<typeof deduplication.recordOf>>();
    for (const name of this.#clients) clients.set(name, deduplication.recordOf(name));
    for (let at = log.commitIndex + 1; at <= position; at++) {
      const change = log.at(at)!;
      const client = change.request && clients.get(change.request[0]);
      if (client === undefined) continue;
      const { 1: sequence, 2: oldest } = change.request!;
      client.oldest = Math.max(client.oldest, oldest);
      client.timeMs = change.timeMs;
      client.done.push([sequence, resultOf(change)]);
    }
    for (const client of clients.values()) {
      client.done = client.done.filter((request) => request[0] >= client.oldest);
    }
    return clients;
  }

  #addEntry(key: string, text: StoredRow["text"], position: number, expiresAtMs: number): void {
    if (!this.#policy.keeps(key)) return;
    this.bytes += ROW_OVERHEAD_BYTES + key.length + (text?.length ?? 0);
    this.#entries.set(key, { isRequest: false, key, text, position, expiresAtMs });
  }

  #addRequest(name: string, record: ClientRecord): void {
    if (!this.#policy.keepsClient(name)) return;
    this.bytes += ROW_OVERHEAD_BYTES + name.length;
    for (const request of record.done) this.bytes += request[1]?.length ?? 0;
    (this.#requests ??= new Map()).set(name, record);
  }
}
