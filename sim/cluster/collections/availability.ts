/**
 * Small and large lists and sets in every partition, for the checks of a fault during which nothing commits.
 *
 * @module
 */
import type { Cluster } from "../../../cluster/mod.ts";
import { lists, sets } from "../../../cluster/services/collections/mod.ts";

/** The items of a collection in its header, and of one with a body. Each size has a name of its own. */
const SIZES = [2, 40];

const itemsOf = (count: number): string[] =>
  Array.from({ length: count }, (_, i) => String(100 + i));

/** Writes the collections of a name and key. */
export async function writeCollections(cluster: Cluster, name: string, key: string): Promise<void> {
  await Promise.all(SIZES.flatMap((size) => [
    lists(cluster, `${name} ${size}`).push(key, itemsOf(size)),
    sets(cluster, `${name} ${size}`).add(key, itemsOf(size)),
  ]));
}

/** Starts a change of each. Those of the large ones write no header. */
export function changeCollections(cluster: Cluster, name: string, key: string): Promise<unknown>[] {
  return SIZES.flatMap((size) => [
    lists(cluster, `${name} ${size}`).shift(key, 1),
    sets(cluster, `${name} ${size}`).add(key, ["new"]),
  ]);
}

/** Starts a read of each, which resolves to whether it is still as it was written. */
export function readCollections(cluster: Cluster, name: string, key: string): Promise<boolean>[] {
  return SIZES.flatMap((size) =>
    [
      lists(cluster, `${name} ${size}`).range(key),
      sets(cluster, `${name} ${size}`).range(key).then((rows) => rows.map(({ item }) => item)),
    ].map(async (items) => String(await items) === String(itemsOf(size)))
  );
}
