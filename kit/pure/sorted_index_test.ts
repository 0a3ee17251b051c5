// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { NO_ROW, SortedIndex } from "./sorted_index.ts";

const compare = (a, b) => a[0] === b[0] ? Number(a[1] > b[1]) - Number(a[1] < b[1]) : a[0] - b[0];
const rowAt = (index, at) =>
  at === NO_ROW ? undefined : [index.scoreAt(at), index.keyAt(at), index.valueAt(at)];

function walk(index, from, reverse) {
  const rows = [];
  for (let at = from; at !== NO_ROW; at = index.step(at, reverse)) rows.push(rowAt(index, at));
  return rows;
}

/** Compares every query about a place with a sorted array. */
function assertAgrees(index, model, place) {
  const isBefore = (key, score) => compare([score, key], place) < 0;
  const count = model.filter((row) => compare(row, place) < 0).length;
  assertEquals(
    [index.size, rowAt(index, index.first), rowAt(index, index.last)],
    [model.length, model[0], model.at(-1)],
  );
  assertEquals(walk(index, index.seek(isBefore, false), false), model.slice(count));
  assertEquals(walk(index, index.seek(isBefore, true), true), model.slice(0, count).reverse());
  assertEquals(rowAt(index, index.after(...place)), model.find((row) => compare(row, place) > 0));
  assertEquals(index.rankOf(index.seek(isBefore, false)), count);
  assertEquals(rowAt(index, index.atRank(count, false)), model[count]);
  assertEquals(rowAt(index, index.atRank(count, true)), model.at(-1 - count));
}

describe("SortedIndex", () => {
  const score = fc.constantFrom(-Infinity, -1, 0, 0.5, Infinity);
  const action = fc.constantFrom("add", "add", "add", "add", "delete", "shrink", "takeBlock");
  const kinds = {
    "numbers with values": [fc.integer({ min: -9, max: 9 }), (step) => step],
    "strings": [fc.constantFrom("", "a", "ab", "b", "\uffff", "😀", "10", "9"), () => undefined],
  };
  for (const [name, [key, valueOf]] of Object.entries(kinds)) {
    it(`agrees with a sorted array, for ${name}`, async () => {
      const steps = fc.array(fc.tuple(action, score, key, fc.nat()), {
        maxLength: 80,
        size: "max",
      });
      await fc.assert(
        fc.property(fc.constantFrom(2, 4, 8), steps, (maxBlockSize, steps) => {
          const index = new SortedIndex(maxBlockSize), model = [];
          for (const [step, [action, score, key, pick]] of steps.entries()) {
            const place = action === "shrink" && model[pick % model.length]?.slice(0, 2) ||
              [score, key];
            const at = model.findIndex((row) => compare(row, place) === 0);
            if (action === "add") {
              assertEquals(index.add(...place, valueOf(step)), at < 0);
              if (at < 0) model.push([...place, valueOf(step)]), model.sort(compare);
            } else if (action !== "takeBlock") {
              assertEquals(index.delete(...place), at >= 0);
              if (at >= 0) model.splice(at, 1);
            } else if (pick % 3 === 0) {
              const keys = index.takeBlock();
              assertEquals(keys.length > 0 && keys.length <= maxBlockSize, model.length > 0);
              assertEquals(keys, model.splice(model.length - keys.length).map((row) => row[1]));
            }
            assertAgrees(index, model, [score, key]);
          }
        }),
        { seed: 1 },
      );
    });
  }

  it("fills the largest blocks that a cursor can address", () => {
    for (const length of [510, 511, 765]) {
      const index = new SortedIndex(510);
      const model = Array.from({ length }, (_, key) => [0, key, undefined]);
      for (const [score, key] of model) index.add(score, key);
      for (const key of [0, 255, Infinity]) assertAgrees(index, model, [0, key]);
    }
  });
});
