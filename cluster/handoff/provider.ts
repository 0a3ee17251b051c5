import type { PartitionId } from "../../coordination/placement/mod.ts";

/** One entry that travels: 1 MiB at most, key and value together. */
export type DataEntry = readonly [key: string, value: string | Uint8Array];

/** How fast a member gives data away, over all that take from it. */
export interface DataLimits {
  /** More than 0. @default {undefined} no limit */
  readonly entriesPerSecond?: number;
  /** Of keys and values, more than 0. @default {undefined} no limit */
  readonly bytesPerSecond?: number;
}

/**
 * Data in your own files or tables, which the library carries when a partition moves. It copies and does not replicate. With `replicas: 1`
 * nobody leads a partition while it moves; with more, write to all `replicas()`, and to `partitions[n].adding`, yourself.
 *
 * @example Usage
 * ```ts
 * import { Cluster, type DataProvider, memory } from "@ck/cluster";
 * import { assertEquals } from "@std/assert";
 *
 * const coordination = memory(); // in your program: leave it out, and give seeds
 * const tables = new Map<string, Map<number, Map<string, string>>>();
 *
 * function join(name: string): Promise<Cluster> {
 *   const own = new Map<number, Map<string, string>>();
 *   tables.set(name, own);
 *   const provide: DataProvider = {
 *     durable: false,
 *     export: (partition) => own.get(partition) ?? [],
 *     async import(partition, entries) {
 *       const table = new Map<string, string>();
 *       for await (const [key, value] of entries) table.set(key, value as string);
 *       own.set(partition, table);
 *     },
 *     remove: (partition) => own.delete(partition),
 *   };
 *   return Cluster.join({ name, coordination, replicas: 2, provide });
 * }
 *
 * const a = await join("a");
 * const partition = a.partition("ada");
 * tables.get("a")!.set(partition, new Map([["ada", "Ada Lovelace"]]));
 * await join("b");
 * await coordination.advance(10_000);
 * assertEquals(tables.get("b")!.get(partition)!.get("ada"), "Ada Lovelace");
 * ```
 */
export interface DataProvider {
  /**
   * Whether the data is still there after a restart of the process. Then a member keeps its partitions through restarts and a stop of all.
   * `true` needs a directory, `raft({ dir })` or `etcd({ dir })`, in which it remembers them: without one the start throws a `TypeError`.
   */
  readonly durable: boolean;
  /** All entries of a partition. What it throws is logged, and it is called again. `signal` aborts when nobody wants the rest. */
  export(
    partition: PartitionId,
    options: { readonly signal: AbortSignal },
  ): Iterable<DataEntry> | AsyncIterable<DataEntry>;
  /**
   * Takes all entries, to their end, and resolves once they are kept. The next ones are sent for when you ask for them. When the data cannot
   * come, the loop over `entries` throws; then `remove` is called, and this again.
   */
  import(
    partition: PartitionId,
    entries: AsyncIterable<DataEntry>,
    options: { readonly signal: AbortSignal },
  ): unknown;
  /** Deletes a partition, also one that is not there: before each import, and when others have it. */
  remove(partition: PartitionId): unknown;
  /** How fast this member gives data away. @default {undefined} as fast as others take it */
  readonly limits?: DataLimits;
}
