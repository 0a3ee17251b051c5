import type { KeyHash } from "../../table/hash.ts";
import { Table } from "../../table/table.ts";
import { type Change, KEEP_VALUE, type Write } from "../change.ts";
import { managedConsumerOf, NAMESPACE_RULES, orderBytesOf } from "../memory/consumers.ts";
import { isCollectionKey, isGrouped, namespaceOf } from "../keys.ts";
import { KindSizes } from "../memory/kind_sizes.ts";
import { ABSENT, type Value } from "../operation.ts";
import { PointInTime } from "./point_in_time.ts";
import { PrefixIndexes } from "../prefixes/prefix_indexes.ts";
import { QueueBytes } from "../memory/queue_bytes.ts";
import type { Usage } from "../memory/usage.ts";

export { END_CURSOR, type Table } from "../../table/table.ts";

/** The objects and the first buffers of a table. */
export const TABLE_OVERHEAD_BYTES = 2_048;
const GROUP_OVERHEAD_BYTES = 256;
const GROUP_KEY_OVERHEAD_BYTES = 64;

/** The committed entries of one partition: a table for each namespace. */
export class Entries {
  readonly tables: Map<string, Table> = new Map();
  readonly prefixIndexes: PrefixIndexes;
  readonly queueBytes: QueueBytes;
  readonly kinds: KindSizes = new KindSizes();
  readonly #groups = new Map<string, Set<string>>();
  readonly #usage: Usage;
  /** Each table of a managed consumer has counters for its queues. */
  readonly #managedBytes = new Map<Table, QueueBytes>();
  /** For each table of sets, what their indexes take. */
  readonly #orderBytes = new WeakMap<Table, number>();
  readonly #hash: KeyHash;
  readonly #views = new Set<PointInTime>();
  #lastTable: Table | undefined;
  /** The memory of tables and groups themselves. It counts for the member, and for no store. */
  #indexBytes = 0;

  constructor(usage: Usage, hash: KeyHash, partition: number = 0) {
    this.#usage = usage;
    this.queueBytes = new QueueBytes(usage.queues);
    this.prefixIndexes = new PrefixIndexes(usage, hash, partition);
    this.#hash = hash;
  }

  get size(): number {
    return this.tables.values().reduce((sum, { size }) => sum + size, 0);
  }

  /** The bytes that eviction cannot free. */
  get pinnedBytes(): number {
    return this.tables.values().filter(({ prefix }) => !this.#usage.isEvictable(prefix))
      .reduce((sum, table) => sum + this.#bytesOf(table), this.#indexBytes);
  }

  bytesOf(namespace: string): number {
    const table = this.tables.get(namespace);
    return table === undefined ? 0 : this.#bytesOf(table);
  }

  bytesOfQueue(queue: string): number {
    return this.queueBytes.bytesOf(queue);
  }

  /** Returns the counters of a managed consumer's queues, unless it has no entries here. */
  managedBytesOf(namespace: string): QueueBytes | undefined {
    const table = this.tables.get(namespace);
    return table && this.#managedBytes.get(table);
  }

  /** No entry expires before this wall time. */
  get earliestExpiryMs(): number {
    let earliestMs = Infinity;
    for (const { expiry } of this.tables.values()) {
      earliestMs = Math.min(earliestMs, expiry.earliestMs);
    }
    return earliestMs;
  }

  tableOf(key: string): Table | undefined {
    const last = this.#lastTable;
    if (last !== undefined && key.startsWith(last.prefix)) return last;
    this.#lastTable = this.tables.get(namespaceOf(key));
    return this.#lastTable;
  }

  /** Reads a key, expired or not. It counts as a use. */
  get(key: string): Value {
    const slot = this.markUsed(key);
    return slot < 0 ? ABSENT : valueAt(this.#lastTable!, slot);
  }

  /** Reads a key without counting a use, so that a scan leaves the LRU order alone. */
  peek(key: string): Value {
    const table = this.tableOf(key);
    const slot = table?.find(key) ?? -1;
    return slot < 0 ? ABSENT : valueAt(table!, slot);
  }

  /** Protects a key from eviction for a while. Returns its slot, or -1. */
  markUsed(key: string): number {
    const table = this.tableOf(key);
    const slot = table?.find(key) ?? -1;
    if (slot >= 0) table!.markUsed(slot, ++this.#usage.tick);
    return slot;
  }

  /** All keys at once, for checks. */
  keys(): string[] {
    return [...this.tables.values()].flatMap((table) =>
      Array.from({ length: table.size }, (_, slot) => table.keyAt(slot))
    );
  }

  /** The keys of each group. */
  get groups(): ReadonlyMap<string, ReadonlySet<string>> {
    return this.#groups;
  }

  /** The keys of a group. */
  keysOf(group: string): readonly string[] {
    return [...this.#groups.get(group) ?? []];
  }

  /** A view of the entries as they are now, until {@link closeView} or {@link clear}. */
  openView(tail?: readonly Change[]): PointInTime {
    const view = new PointInTime(this, this.#hash, tail);
    this.#views.add(view);
    return view;
  }

  closeView(view: PointInTime): void {
    this.#views.delete(view);
  }

  apply(key: string, text: Write[1], position: number, expiresAtMs: number = Infinity): void {
    if (this.#views.size > 0) { for (const view of this.#views) view.beforeWrite(key); }
    const table = this.tableOf(key) ?? (typeof text === "string" ? this.#addTable(key) : undefined);
    if (table === undefined) return;
    const { bytes, size } = table;
    if (typeof text === "string") {
      table.markUsed(table.set(key, text, position, expiresAtMs), ++this.#usage.tick);
    } else {
      const slot = table.find(key);
      if (slot < 0) return;
      if (text === KEEP_VALUE) return table.expiry.set(slot, expiresAtMs);
      table.deleteAt(slot);
    }
    this.#usage.add(table.prefix, table.bytes - bytes);
    const rules = isGrouped(key) ? NAMESPACE_RULES.get(table.prefix) : undefined;
    // Queues have their own index. Their tables stay, as an idle queue empties them after each task.
    if (rules?.isByQueue) {
      const indexBytes = rules.indexBytes
        ? (table.size - size) * (rules.indexBytes + 2 * key.length)
        : 0;
      this.queueBytes.add(table.prefix, key, table.bytes - bytes + indexBytes);
      return this.#addIndexBytes(indexBytes);
    }
    const managed = isGrouped(key) ? managedConsumerOf(table.prefix) : undefined;
    if (managed !== undefined) {
      const indexBytes = (table.size - size) * managed.indexBytes;
      this.#usage.add(table.prefix, indexBytes);
      if (size === 0) this.#openManaged(table);
      this.#managedBytes.get(table)!.add(table.prefix, key, table.bytes - bytes + indexBytes);
      if (table.size === 0) this.#closeManaged(table);
    } else if (isGrouped(key)) {
      const addedBytes = table.bytes - bytes;
      if (table.size !== size) this.#index(table.prefix, key, table.size - size, addedBytes);
      else if (addedBytes !== 0) this.kinds.add(table.prefix, key, addedBytes, 0, 0);
    } else if (table.size !== size) {
      this.prefixIndexes.update(table, key, table.size > size);
      if (isCollectionKey(key)) this.#countOrder(table, key, table.size - size);
    }
    if (table.size > 0) return;
    this.tables.delete(table.prefix);
    this.#lastTable = undefined;
    this.#addIndexBytes(-TABLE_OVERHEAD_BYTES);
  }

  clear(): void {
    for (const table of this.tables.values()) this.#usage.add(table.prefix, -this.#bytesOf(table));
    this.#addIndexBytes(-this.#indexBytes);
    this.queueBytes.clear();
    for (const table of this.#managedBytes.keys()) this.#closeManaged(table);
    this.prefixIndexes.clear();
    this.tables.clear();
    this.#groups.clear();
    this.kinds.clear();
    this.#views.clear();
    this.#lastTable = undefined;
  }

  #addTable(key: string): Table {
    const table = new Table(namespaceOf(key), this.#hash);
    this.tables.set(table.prefix, table);
    this.#addIndexBytes(TABLE_OVERHEAD_BYTES);
    return table;
  }

  /** What a table counts for its namespace. */
  #bytesOf(table: Table): number {
    const { prefix, bytes, size } = table;
    return bytes + size * (managedConsumerOf(prefix)?.indexBytes ?? 0) +
      (this.#orderBytes.get(table) ?? 0);
  }

  /** @param sign 1 for a new key, -1 for a deleted one. */
  #countOrder(table: Table, key: string, sign: number): void {
    const bytes = sign * orderBytesOf(table.prefix, key);
    if (bytes === 0) return;
    this.#orderBytes.set(table, (this.#orderBytes.get(table) ?? 0) + bytes);
    this.#usage.add(table.prefix, bytes);
  }

  #openManaged(table: Table): void {
    const usage = this.#usage.managed(table.prefix);
    usage.replicas++;
    this.#managedBytes.set(table, new QueueBytes(usage.queues));
  }

  #closeManaged(table: Table): void {
    this.#usage.managed(table.prefix).replicas--;
    this.#managedBytes.get(table)!.clear();
    this.#managedBytes.delete(table);
  }

  /** @param sign 1 for a new key, -1 for a deleted one. */
  #index(namespace: string, key: string, sign: number, tableBytes: number): void {
    const group = key.slice(0, key.indexOf("\0", 1) + 1);
    const keys = this.#groups.get(group) ?? new Set();
    const { size } = this.#groups;
    if (sign > 0) this.#groups.set(group, keys.add(key));
    else if (keys.delete(key) && keys.size === 0) this.#groups.delete(group);
    const groups = this.#groups.size - size;
    const keyBytes = sign * (GROUP_KEY_OVERHEAD_BYTES + key.length);
    this.#addIndexBytes(keyBytes + groups * GROUP_OVERHEAD_BYTES);
    const groupBytes = NAMESPACE_RULES.get(namespace)?.sharesGroup
      ? 0
      : groups * GROUP_OVERHEAD_BYTES;
    this.kinds.add(namespace, key, tableBytes + keyBytes + groupBytes, sign, groups);
  }

  #addIndexBytes(bytes: number): void {
    this.#indexBytes += bytes;
    this.#usage.entryBytes += bytes;
  }
}

function valueAt(table: Table, slot: number): Value {
  const expiresAtMs = table.expiry.get(slot);
  return { type: "value", text: table.textAt(slot), position: table.positionAt(slot), expiresAtMs };
}
