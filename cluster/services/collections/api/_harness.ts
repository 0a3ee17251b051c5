// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import type { Cluster } from "../../../cluster.ts";
import { lists, sets } from "../mod.ts";

const names = (from, to) => Array.from({ length: to - from }, (_, i) => String(from + i));
const ODD = ["", "\0", "\n", "\\", "\ud800", "语"];

/** Leaves small, large, trimmed, deleted and recreated collections under the name `kept`. */
export async function writeCollections(host: Cluster): Promise<void> {
  const [list, set] = [lists(host, "kept"), sets(host, "kept")];
  await list.push("small", [7n, ...ODD], { ttlMs: 3_600_000 });
  await list.push("large", names(0, 100));
  await list.drop("large", 30);
  await set.add("small", ODD, { score: -0.5 });
  await set.add("large", [...ODD, ...names(100, 200)], { score: 2 });
  await set.add("large", ["199"], { score: 1 });
  await set.remove("large", names(100, 150));
  for (const key of ["deleted", "recreated"]) {
    await set.add(key, names(0, 100));
    await set.delete(key);
  }
  await set.add("recreated", names(200, 240));
}

/** Fails unless all of {@link writeCollections} is there, and its large collections take writes. */
export async function assertCollections(host: Cluster): Promise<void> {
  const [list, set] = [lists(host, "kept"), sets(host, "kept")];
  const rows = (items, score) => items.toSorted().map((item) => ({ item, score }));
  assertEquals(await list.range("small"), [7n, ...ODD]);
  assertEquals(await list.push("large", ["100"]), 71);
  assertEquals(await list.range("large"), names(30, 101));
  assertEquals((await Array.fromAsync(set.list())).sort(), ["large", "recreated", "small"]);
  assertEquals(await set.range("small"), rows(ODD, -0.5));
  assertEquals(await set.range("large"), [
    ...rows(["199"], 1),
    ...rows([...ODD, ...names(150, 199)], 2),
  ]);
  assertEquals(await set.range("recreated"), rows(names(200, 240), 0));
  assertEquals([await set.add("deleted", names(60, 100)), await set.size("deleted")], [40, 40]);
}
