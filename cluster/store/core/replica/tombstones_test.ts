// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { TestPartition } from "../database/_harness.ts";
import { grows } from "../leader/evaluate.ts";
import { groupOf, TOMBSTONES } from "../keys.ts";
import { LogTail } from "../leader/log_tail.ts";
import { hiddenDeletions, pagesOfGroup, tombstoneOf } from "./tombstones.ts";

const GROUPS = [groupOf("object", "a", "1"), groupOf("object", "a", "2")];

function visibleIn(entries) {
  const visible = new Map();
  for (const group of GROUPS) {
    const pages = pagesOfGroup(entries, group, 2);
    for (;;) {
      const page = pages.next();
      assert(page.value.length <= 2);
      for (const [name, text] of page.value) visible.set(group + name, text);
      if (page.done) break;
    }
  }
  return visible;
}

function readAll(view) {
  const writes = [];
  while (!view.isDone) writes.push(...view.next(100));
  return new Map(writes.filter(([key]) => !key.startsWith(TOMBSTONES)));
}

const steps = fc.array(
  fc.record({
    type: fc.constantFrom("set", "set", "clear", "sweep", "sweep", "commit", "view", "fail over"),
    group: fc.constantFrom(...GROUPS),
    names: fc.subarray([..."abcdef"]),
  }),
  { maxLength: 40, size: "max" },
);

describe("tombstones", () => {
  it("hide exactly what was cleared, in the replica, its views and the database, and leave nothing behind", async () => {
    await fc.assert(
      fc.property(steps, (steps) => {
        const partition = new TestPartition();
        const { replica, replica: { entries } } = partition;
        const model = new Map();
        const views = [];
        let committed = new Map(), batches;
        const sweep = () => {
          batches ??= hiddenDeletions(entries, (key) => replica.isDirty(key), 2);
          const { value } = batches.next();
          if (value === undefined) batches = undefined;
          else partition.append(value);
          assert((value?.length ?? 0) <= 2);
        };
        const commit = () => (partition.drain(), committed = new Map(model));
        commit();
        for (const [at, { type, group, names }] of steps.entries()) {
          const writes = names.map((name) => [group + name, `${at}`]);
          if (type === "clear") {
            for (const key of model.keys()) if (key.startsWith(group)) model.delete(key);
            partition.append([tombstoneOf(group), ...writes]);
          } else if (type === "set") partition.append(writes);
          else if (type === "sweep") sweep();
          else if (type === "commit") commit();
          else if (type === "view") views.push([entries.openView(), committed]);
          else batches = undefined;
          if (type === "set" || type === "clear") writes.forEach((write) => model.set(...write));
          assertEquals(visibleIn(entries), committed);
          assertEquals(visibleIn(partition.load().replica.entries), committed);
        }
        commit();
        for (let round = 0; round < 24; round++) sweep(), commit();
        assertEquals(entries.keys().sort(), [...model.keys()].sort());
        for (const [view, expected] of views) assertEquals(readAll(view), expected);
      }),
      { numRuns: 200, seed: 1 },
    );
  });

  it("let a full member use the room of a cleared group once, until it is swept", () => {
    const partition = new TestPartition();
    const tail = new LogTail(partition.replica, 1, 0);
    const [clear, set] = [tombstoneOf(GROUPS[0]), [`${GROUPS[0]}a`, "1"]];
    assertEquals(grows(tail, [clear, set]), false);
    partition.append([clear]);
    assertEquals([grows(tail, [clear, set]), grows(tail, [clear])], [true, false]);
  });
});
