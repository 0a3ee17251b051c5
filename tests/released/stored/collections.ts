/** Lists and sets, in a directory and a backup. */
import { type Cluster, raft } from "@ck/cluster";
import { lists, sets } from "@ck/cluster/collections";
import { assertEquals } from "@std/assert";
import { backUp, range, restore, withMember } from "./members.ts";

const ITEM = { date: new Date(86_400_000), text: "größe \0" };
const CENTURY_MS = 100 * 365 * 86_400_000;

export async function write(dir: string): Promise<void> {
  await withMember(raft({ dir: `${dir}/member` }), async (cluster) => {
    const [list, set] = [lists(cluster, "things"), sets(cluster, "things")];
    await list.push("small", [ITEM, 2, null], { ttlMs: CENTURY_MS });
    await list.push("large", range(3_000), { maxLength: 2_500 });
    await list.drop("large", 100);
    await list.push("deleted", range(3_000));
    await list.delete("deleted");
    await set.add("small", ["b", "茶", "a"], { score: -1.5 });
    for (const score of range(3)) {
      await set.add("large", range(1_000).map((i) => `${score * 1_000 + i}`), { score });
    }
    await set.removeRange("large", { max: 0 });
    await backUp(cluster, dir);
  });
}

export async function read(dir: string): Promise<void> {
  await withMember(raft({ dir: `${dir}/member` }), verify);
  await withMember(raft(), async (cluster) => {
    await restore(cluster, dir);
    await verify(cluster);
  });
}

async function verify(cluster: Cluster): Promise<void> {
  const [list, set] = [lists(cluster, "things"), sets(cluster, "things")];
  assertEquals(await list.range("small"), [ITEM, 2, null]);
  assertEquals(await list.range("large"), range(3_000).slice(600));
  assertEquals((await Array.fromAsync(list.list())).sort(), ["large", "small"]);
  assertEquals(await list.push("deleted", ["new"]), 1);
  assertEquals(await set.range("small"), ["a", "b", "茶"].map((item) => ({ item, score: -1.5 })));
  assertEquals([await set.size("large"), await set.has("large", "999")], [2_000, false]);
  assertEquals(await set.take("large", 1), [{ item: "1000", score: 1 }]);
}
