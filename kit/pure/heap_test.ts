// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { it } from "node:test";
import { Heap } from "./heap.ts";

it("a heap has the least item first, after any additions and deletions", async () => {
  await fc.assert(
    fc.property(fc.array(fc.integer({ min: -30, max: 60 }), { size: "+2" }), (steps) => {
      const heap = new Heap((a, b) => a.value < b.value);
      const items = [];
      for (const value of steps) {
        if (value >= 0) heap.add(items[items.push({ value, heapIndex: -1 }) - 1]);
        else if (items.length > 0) heap.delete(items.splice(-value % items.length, 1)[0]);
      }
      for (const { value } of items.sort((a, b) => a.value - b.value)) {
        assertEquals(heap.first.value, value);
        heap.delete(heap.first);
      }
      assertEquals([heap.size, heap.first], [0, undefined]);
    }),
    { numRuns: 50 },
  );
});
