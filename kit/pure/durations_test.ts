// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Durations } from "./durations.ts";

describe("Durations", () => {
  it("count cumulatively, with inclusive bounds", () => {
    const durations = new Durations();
    for (const ms of [0, 0.125, 0.126, 1, 3, 8192, 9000]) durations.add(ms);
    const { count, sumMs, atMost } = durations.stats;
    assertEquals([count, sumMs], [7, 0.125 + 0.126 + 1 + 3 + 8192 + 9000]);
    const counts = new Map(atMost);
    assertEquals([0.125, 0.25, 1, 2, 4, 4096, 8192].map((ms) => counts.get(ms)), [
      2,
      3,
      4,
      4,
      5,
      5,
      6,
    ]);
  });
});
