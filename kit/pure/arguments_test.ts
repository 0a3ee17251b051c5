// @ts-nocheck: test code
import { assertThrows } from "@std/assert";
import { describe, it } from "node:test";
import { assertRange } from "./arguments.ts";

describe("assertRange()", () => {
  const cases = [
    ["a number from 1 to 2", { min: 1, max: 2 }, [1, 1.5, 2, "2"], [0.9, 2.1, "a", undefined]],
    ["a number above 0", { above: 0, type: "number" }, [0.1, Infinity], [0, "1"]],
    ["a number of at least 0 and below 1", { min: 0, below: 1 }, [0], [-1, 1]],
    ["a number above 1 and at most 2", { above: 1, max: 2 }, [2], [1, 3]],
    ["a finite number of at least 0", { min: 0, type: "finite number" }, [0.5], [Infinity, null]],
    ["an integer of at least 1", { min: 1, type: "integer" }, [2 ** 53], [1.5, "1", Infinity]],
    ["a safe integer of at least 1", { min: 1, type: "safe integer" }, [1], [2 ** 53]],
  ];
  for (const [rule, range, valid, invalid] of cases) {
    it(`requires ${rule}`, () => {
      for (const value of valid) assertRange("run", "x", value, range);
      for (const value of [NaN, ...invalid]) {
        const message = `Cannot run as 'x' must be ${rule}: current value is `;
        assertThrows(() => assertRange("run", "x", value, range), RangeError, message);
      }
    });
  }
});
