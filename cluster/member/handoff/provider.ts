import type { PartitionId } from "../../coordination/placement/mod.ts";

/** A transferred entry: 1 MiB at most, key and value together. */
export type DataEntry = readonly [key: string, value: string | Uint8Array];

/** Rate limits for all outgoing transfers of a member together. */
export interface DataLimits {
  /** More than 0. @default {undefined} no limit */
  readonly entriesPerSecond?: number;
  /** Of keys and values, more than 0. @default {undefined} no limit */
  readonly bytesPerSecond?: number;
}

/**
 * Data in your own files or tables, which the library migrates when a partition moves. It copies and does not replicate. With `replicas: 1`
 * a partition has no leader while it moves; with more, write to all `replicas()`, and then to `partitions[n].adding`, yourself.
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
   * Whether the data survives a restart of the process. Then a member keeps its partitions through restarts and a full shutdown.
   * `true` needs a directory, `raft({ dir })` or `etcd({ dir })`, in which it remembers them: without one the start throws a `TypeError`.
   */
  readonly durable: boolean;
  /** Yields all entries of a partition. Errors are logged and retried. `signal` aborts if the transfer is cancelled. */
  export(
    partition: PartitionId,
    options: { readonly signal: AbortSignal },
  ): Iterable<DataEntry> | AsyncIterable<DataEntry>;
  /**
   * Consumes all entries and resolves once they are stored. Entries are fetched on demand. If the transfer fails,
   * iterating `entries` throws; then `remove` is called and the import is retried.
   */
  import(
    partition: PartitionId,
    entries: AsyncIterable<DataEntry>,
    options: { readonly signal: AbortSignal },
  ): unknown;
  /** Deletes a partition, which may not exist. Called before each import and after the partition is unassigned. */
  remove(partition: PartitionId): unknown;
  /** Rate limits for outgoing transfers. @default {undefined} no limit */
  readonly limits?: DataLimits;
}

export const INCOMPLETE_IMPORT =
  "import() returned before it had taken all entries: loop to their end";
