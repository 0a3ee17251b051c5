/**
 * Measures object kinds and queues by their entries, so that undeclared ones appear too.
 *
 * @module
 */
import type { KindStatus } from "../../../../dashboard/core/inventory.ts";
import type { StoreContext } from "../../../store/caller/member.ts";
import type { Entries } from "../../../store/core/entries.ts";

/** Only a partition's leader reports its entries, so that each counts once. */
export function ledEntries({ data }: StoreContext): readonly Entries[] {
  return [...data.replicas.all.keys()].flatMap((id) => data.leading(id)?.replica.entries ?? []);
}

/** Returns a row for each partition and kind. */
export function storedKinds(led: readonly Entries[]): readonly KindStatus[] {
  return led.flatMap(({ kinds }) => [...kinds.all.values()])
    .map((size) => ({ ...size, members: 0, live: 0, events: 0 }));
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
