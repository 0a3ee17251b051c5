// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { LIST, SET, TestPartition } from "./_harness.ts";
import { collectionsInTails } from "./tails.ts";

const range = (count, from = 0) => Array.from({ length: count }, (_, i) => String(from + i));
const push = (items, more) => [LIST, { type: "push", items, ...more }];
const add = (items, more) => [SET, { type: "add", items, score: 1, ...more }];
const OF_LIST = { store: "l", collection: "lists", key: "key" };
const OF_SET = { store: "s", collection: "sets", key: "key" };

/** Runs steps after a large list and set were committed. `lost` leaves the next step out of the tails. */
function salvaged(...steps) {
  const partition = new TestPartition(), changes = [];
  partition.run(...push(range(1_000)));
  partition.run(...add(range(100)));
  const append = partition.append.bind(partition);
  for (const [i, step] of steps.entries()) {
    const request = step === "sweep" ? undefined : ["client", i, 0];
    partition.append = (writes) => {
      if (steps[i - 1] !== "lost") changes.push({ writes, request });
      append(writes);
    };
    if (step === "sweep") partition.sweep();
    else if (step !== "lost") partition.run(...step);
  }
  const { writes, deleted } = collectionsInTails([{ writes: [["store\0k", null]] }, ...changes]);
  const restored = new TestPartition();
  restored.append(writes);
  restored.failOver();
  assertEquals(restored.sweep(), 0);
  const list = restored.run(LIST, { type: "slice", start: 0 }).split("\n").filter(Boolean);
  const set = JSON.parse(restored.run(SET, { type: "range" })).map(([item]) => item);
  assertEquals(restored.run(LIST, { type: "size" }), String(list.length));
  const headers = [LIST, SET].map((key) => restored.tail.get(key));
  assertEquals(headers.map(({ text }) => text !== null), [list.length > 0, set.length > 0]);
  return { list, set, deleted, deadlines: headers.map(({ expiresAtMs }) => expiresAtMs) };
}

describe("collections in saved tails", () => {
  it("have the items that were added to large ones, without the gaps between tails", () => {
    assertEquals(
      salvaged(push(["a"]), "lost", push(["b"]), push(["c"]), add(["x", "y"], { ttlMs: 5 })),
      { list: ["a", "c"], set: ["x", "y"], deleted: [], deadlines: [Infinity, 1_005] },
    );
  });

  it("report the items that were removed, and no longer have them", () => {
    const remove = [SET, { type: "remove", items: ["7", "x", "y"] }];
    const { list, set, deleted } = salvaged(
      add(["x", "y"]),
      remove,
      add(["y"]),
      push(["a"], { maxLength: 1_000 }),
    );
    assertEquals([list, set], [["a"], ["y"]]);
    assertEquals(deleted, [
      { ...OF_SET, item: "x" },
      { ...OF_SET, item: "7" },
      { ...OF_LIST, isTrimmed: true },
    ]);
  });

  it("lack the items before a list's new head", () => {
    for (const [count, list] of [[1_001, ["b", "c"]], [500, ["a", "b", "c"]]]) {
      const found = salvaged(push(["a", "b", "c"]), [LIST, { type: "drop", count }]);
      assertEquals([found.list, found.deleted], [list, [{ ...OF_LIST, isTrimmed: true }]]);
    }
    assertEquals(salvaged([LIST, { type: "drop", count: 500 }]).list, []);
  });

  it("report a deleted one, and have only what was written after that", () => {
    const deletions = [LIST, SET].map((key) => [key, { type: "delete" }]);
    const { list, set, deleted } = salvaged(push(["a"]), add(["x"]), ...deletions, push(["b"]));
    assertEquals([list, set, deleted], [["b"], [], [OF_LIST, OF_SET]]);
    assertEquals(salvaged(deletions[0], push(["b"]), push(range(40))).list, ["b", ...range(40)]);
  });

  it("take neither a sweep nor an earlier body for a part of a later collection", () => {
    const deletion = [SET, { type: "delete" }], items = range(40, 500);
    const { set, deleted } = salvaged(add(["x"]), "lost", deletion, add(items), "sweep");
    assertEquals([set, deleted], [items, []]);
  });
});
