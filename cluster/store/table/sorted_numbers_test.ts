// @ts-nocheck: test code
import { assert, assertEquals, assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { sfc32 } from "../../../kit/pure/prng.ts";
import { SortedNumbers } from "./sorted_numbers.ts";

describe("SortedNumbers", () => {
  for (const [seed, distinct] of [[1, 5], [2, 400], [3, 2 ** 53]]) {
    it(`agrees with a sorted array while it grows and empties (seed ${seed})`, () => {
      const random = sfc32([seed, 1, 2, 3]), int = (bound) => Math.floor(random() * bound);
      const set = new SortedNumbers(), model = [];
      for (let step = 0; step < 1_500 || model.length > 0; step++) {
        const value = int(distinct);
        if (step < 1_500 && (model.length === 0 || int(5) > 0)) {
          set.add(value);
          model.splice(model.findLastIndex((one) => one < value) + 1, 0, value);
        } else {
          const [deleted] = model.splice(int(model.length), 1), gap = set.delete(deleted);
          assert(model.every((one) => Math.abs(one - deleted) >= gap));
        }
        assertEquals(set.size, model.length);
        if (step % 10 > 0) continue;
        const found = [];
        for (let at = set.ceiling(value); at < Infinity; at = set.ceiling(at + 1)) found.push(at);
        assertEquals(found, [...new Set(model.filter((one) => one >= value))]);
      }
      assertEquals(set.bytes, 0);
      assertThrows(() => set.delete(1), Error, "Assertion failed");
    });
  }
});
