// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { dueTimesBetween, MAX_COUNTED } from "./schedule.ts";

describe("dueTimesBetween()", () => {
  it("counts periodic due times and finds the latest, in a bounded number of steps", async () => {
    const period = fc.integer({ min: 1, max: 1e7 });
    const law = fc.property(period, fc.nat(), fc.nat(), (periodMs, afterMs, spanMs) => {
      let steps = 0;
      const index = (ms: number) => Math.floor(ms / periodMs);
      const next = (ms: number) => (steps++, (index(ms) + 1) * periodMs);
      const last = index(afterMs + spanMs);
      assertEquals(dueTimesBetween(next, afterMs, afterMs + spanMs), {
        count: last - index(afterMs),
        latestMs: Math.max(afterMs, last * periodMs),
      });
      assert(steps < MAX_COUNTED + 40);
    });
    await fc.assert(law, { seed: 1, numRuns: 500 });
  });
});
