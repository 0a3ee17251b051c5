// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { showRatio, showTime } from "./show.ts";

describe("showTime()", () => {
  const cases: readonly (readonly [number | undefined, string])[] = [
    [undefined, "–"],
    [NaN, "–"],
    [0.4, "0 ns"],
    [103.6, "104 ns"],
    [999.4, "999 ns"],
    [999.5, "1.00 µs"],
    [9_994, "9.99 µs"],
    [9_996, "10.0 µs"],
    [99_940, "99.9 µs"],
    [99_960, "100 µs"],
    [999_600, "1.00 ms"],
    [165_400_000, "165 ms"],
    [1_520_000_000, "1.52 s"],
    [1_234_000_000_000, "1234 s"],
  ];
  for (const [ns, text] of cases) {
    it(`shows ${ns} as ${text}`, () => assertEquals(showTime(ns), text));
  }
});

describe("showRatio()", () => {
  it("has one digit, and none without a measurement", () => {
    assertEquals(
      [showRatio(100, 30), showRatio(undefined, 1), showRatio(1, undefined)],
      ["3.3×", "–", "–"],
    );
  });
});
