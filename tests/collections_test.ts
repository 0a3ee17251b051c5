// @ts-nocheck: test code
// Runs the guide to lists, sets and leaderboards on a member, with a thread, and from a client.
import { assertEquals, assertRejects } from "@std/assert";
import { after, before, describe, it } from "node:test";
import { createClient } from "../cluster/client/mod.ts";
import { Cluster } from "../cluster/mod.ts";
import { objects } from "../cluster/services/objects/mod.ts";
import { codeBlocks, saved } from "./_harness_manual.ts";
import { needs } from "./_needs.ts";
import { eventually } from "./support/program.ts";

async function recipes() {
  const block = (part) => codeBlocks().find(({ code }) => code.includes(part)).code;
  const main = `// main.ts
    import { objects } from "@ck/cluster/objects";
    import { leaderboard } from "./collections";
    export * from "./collections";
    export async function use(cluster, client) {
      ${block("const winners")}
      return { boards, winners };
    }`;
  return await import(`${await saved("collections", [block("// collections.ts"), main])}main.ts`);
}

async function assertExpires(collection, read) {
  await collection.expire(0);
  await eventually("it has expired", async () => (await collection[read](1)).length === 0);
}

for (const thread of [false, true]) {
  describe(
    `collections, with thread: ${thread}`,
    needs("net", "read", "write", "env", "sys"),
    () => {
      let cluster, client, kinds;
      before(async () => {
        const { cappedList, set, use } = await recipes();
        const options = { secret: crypto.randomUUID(), logger: false };
        cluster = await Cluster.join({ ...options, listen: "127.0.0.1:0", partitions: 2, thread });
        client = await createClient({ ...options, endpoints: [cluster.self.addr] });
        const { boards, winners } = await use(cluster, client);
        assertEquals(winners, [["ada", 120]]);
        kinds = {
          list: objects(cluster, "list", cappedList),
          set: objects(cluster, "set", set),
          board: boards,
        };
      }, { timeout: 60_000 });
      after(async () => {
        await client?.close();
        await cluster?.close();
      });

      for (const caller of ["member", "client"]) {
        const open = (kind) =>
          (caller === "client" ? client.objects(kind) : kinds[kind]).get(caller);

        it(`a ${caller}'s list keeps its latest items, and expires`, async () => {
          const list = open("list");
          for (const item of "abcde") await list.push(item, 3);
          assertEquals(await list.latest(9), [..."edc"]);
          assertEquals(await list.latest(2), [..."ed"]);
          await assertExpires(list, "latest");
        });

        it(`a ${caller}'s set counts and pages its items, and expires`, async () => {
          const set = open("set");
          for (const item of ["b", "", "a", "ab", "a", "c"]) await set.add(item);
          await set.delete("c");
          assertEquals([await set.size(), await set.has("a"), await set.has("c")], [
            4,
            true,
            false,
          ]);
          assertEquals([await set.page(2), await set.page(2, "a")], [["", "a"], ["ab", "b"]]);
          await assertExpires(set, "page");
        });

        it(`a ${caller}'s leaderboard ranks each player once, and expires`, async () => {
          const board = open("board");
          const scores = [["ada", 500], ["bob", 10], ["eve", 9], ["ada", 0], ["bob", 10]];
          for (const [player, score] of scores) await board.set(player, score);
          await assertRejects(() => board.set("ada", -1), RangeError);
          await assertRejects(() => board.set("x".repeat(1_010), 1), RangeError);
          assertEquals(await board.top(9), [["bob", 10], ["eve", 9], ["ada", 0]]);
          assertEquals([await board.top(1), await board.score("ada")], [[["bob", 10]], 0]);
          await assertExpires(board, "top");
        });
      }
    },
  );
}
