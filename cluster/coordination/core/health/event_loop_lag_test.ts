// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { EventLoopLag } from "./event_loop_lag.ts";

/** The verdict after each period of 20 timers, of which the given number is late. */
function verdicts(lateCounts, lateMs = 50) {
  const lag = new EventLoopLag(50);
  return lateCounts.map((count) => {
    for (let i = 0; i < 20; i++) lag.record(...i < count ? [250 - lateMs, lateMs] : [250, 0]);
    return lag.lastingMs ?? 0;
  });
}

describe("EventLoopLag", () => {
  it("reports from the third lagging period to the first good one", () => {
    assertEquals(verdicts([6, 6, 6, 6, 0, 6]), [0, 0, 50, 50, 0, 0]);
  });

  it("ignores bursts, occasional delays and short ones", () => {
    assertEquals(verdicts([20, 20, 0, 20, 20]), [0, 0, 0, 0, 0]);
    assertEquals(verdicts([5, 5, 5]), [0, 0, 0]);
    assertEquals(verdicts([20, 20, 20], 49), [0, 0, 0]);
  });

  it("ignores a few long pauses", () => {
    const lag = new EventLoopLag(50);
    for (let i = 0; i < 3; i++) lag.record(250, 60_000);
    assertEquals(lag.lastingMs, undefined);
  });
});
