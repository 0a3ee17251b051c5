// @ts-nocheck: test code
import { assertEquals, assertThrows } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { SequenceSet } from "./sequence_set.ts";

describe("a set of sequence numbers", () => {
  it("equals a sorted list after runs, gaps, late numbers and removals", async () => {
    const step = fc.oneof(fc.constantFrom("next", "shift"), fc.nat(24));
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60, size: "max" }), (steps) => {
        const set = new SequenceSet();
        let [list, last] = [[], 0];
        for (const step of steps) {
          if (step !== "shift") {
            last = step === "next" ? last + 1 : step;
            assertEquals(set.add(last), !list.includes(last));
            list = [...new Set([...list, last])].sort((a, b) => a - b);
          } else if (list.length > 0) assertEquals(set.shift(), list.shift());
          else assertThrows(() => set.shift());
          assertEquals(set.toArray(), list);
          assertEquals([set.lowest, set.highest], [list[0] ?? Infinity, list.at(-1) ?? 0]);
          assertEquals([...Array(90).keys()].filter((number) => set.has(number)), list);
        }
      }),
      { seed: 1, numRuns: 200 },
    );
  });
});
