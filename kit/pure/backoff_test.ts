// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { seeded } from "./_harness_seeded.ts";
import { exponentialBackoffMs, withEqualJitter } from "./backoff.ts";

describe("backoff", () => {
  it("doubles from the first delay up to the maximum, and stays there", () => {
    const delays = [0, 1, 2, 3, 4, 5_000].map((count) => exponentialBackoffMs(40, count, 500));
    assertEquals(delays, [40, 80, 160, 320, 500, 500]);
  });

  it("equals a delay that is doubled and capped after each failure", () => {
    for (let seed = 1; seed <= 200; seed++) {
      const random = seeded(seed);
      const firstMs = 0.5 + 1_000 * random(), maxMs = 2 ** (20 * random());
      let expectedMs = Math.min(firstMs, maxMs);
      for (let doublings = 0; doublings < 40; doublings++) {
        assertEquals(exponentialBackoffMs(firstMs, doublings, maxMs), expectedMs, `seed ${seed}`);
        expectedMs = Math.min(2 * expectedMs, maxMs);
      }
    }
  });

  it("takes at most half off a delay with jitter, and less for a higher draw", () => {
    assertEquals([0, 0.5, 0.75].map((draw) => withEqualJitter(80, draw)), [40, 60, 70]);
    for (let seed = 1; seed <= 200; seed++) {
      const random = seeded(seed);
      const delayMs = 60_000 * random();
      const [low, high] = [random(), random()].sort((a, b) => a - b)
        .map((draw) => withEqualJitter(delayMs, draw));
      assert(delayMs / 2 <= low && low <= high && high <= delayMs, `seed ${seed}`);
    }
  });
});
