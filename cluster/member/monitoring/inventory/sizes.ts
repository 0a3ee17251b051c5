/**
 * Measures data by its entries, so that names which no program declares appear too.
 *
 * @module
 */
import type { InventoryQuery } from "../../../../dashboard/core/inventory.ts";
import type { StoreContext } from "../../../store/caller/member.ts";
import type { Entries } from "../../../store/core/replica/entries.ts";

/** Only a partition's leader reports its entries, so that each counts once. */
export function ledEntries({ data }: StoreContext): readonly Entries[] {
  return [...data.replicas.all.keys()].flatMap((id) => data.leading(id)?.replica.entries ?? []);
}

/** The partitions that {@link ledEntries} covers. */
export function ledPartitions({ data }: StoreContext): readonly number[] {
  return [...data.replicas.all.keys()].filter((id) => data.leading(id) !== undefined);
}

/** Returns the rows that a query asks for. */
export function selected<T extends { readonly name: string }>(
  rows: readonly T[],
  { prefix }: InventoryQuery,
): readonly T[] {
  return rows.filter(({ name }) => name.startsWith(prefix));
}

/** Sums the memory of each queue that has any. */
export function memoryByQueue(
  led: readonly Entries[],
  countersOf: (entries: Entries) => Entries["queueBytes"] | undefined,
): ReadonlyMap<string, number> {
  const sums = new Map<string, number>();
  for (const entries of led) {
    for (const { queue, bytes } of countersOf(entries)?.all ?? []) {
      if (bytes > 0) sums.set(queue, (sums.get(queue) ?? 0) + bytes);
    }
  }
  return sums;
}
