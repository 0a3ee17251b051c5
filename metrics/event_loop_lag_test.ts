// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals, assertGreaterOrEqual, assertThrows } from "@std/assert";
import { eventLoopLag } from "./event_loop_lag.ts";
import { VirtualClock } from "../tests/support/virtual_clock.ts";

/** Blocks the event loop, and then fires the timers that are due. */
function block(clock, ms) {
  clock.stall(ms);
  clock.run(0);
}

describe("eventLoopLag()", () => {
  it("measures how late its timer fires", () => {
    const clock = new VirtualClock();
    const samples: number[] = [];
    const lag = eventLoopLag({ intervalMs: 100, clock, onSample: (ms) => samples.push(ms) });
    assertEquals([lag.lastMs, lag.maxMs, lag.count], [0, 0, 0]);
    block(clock, 100);
    block(clock, 350);
    block(clock, 99);
    block(clock, 6);
    assertEquals(samples, [0, 250, 5]);
    assertEquals([lag.lastMs, lag.maxMs, lag.count], [5, 250, 3]);
  });

  it("reports zero lag for an early timer", () => {
    let fire = () => {};
    const clock = {
      now: () => 0,
      setTimer: (_afterMs: number, callback: () => void) => {
        fire = callback;
        return () => {};
      },
    };
    const lag = eventLoopLag({ clock });
    fire();
    assertEquals([lag.lastMs, lag.count], [0, 1]);
  });

  it("stops when closed, also from within a sample", async () => {
    const clock = new VirtualClock();
    const lag = eventLoopLag({ intervalMs: 10, clock });
    await lag.close();
    assertEquals(clock.pending, 0);
    block(clock, 1000);
    assertEquals(lag.count, 0);
    const other = eventLoopLag({ intervalMs: 10, clock, onSample: () => void other.close() });
    block(clock, 10);
    assertEquals([other.count, clock.pending], [1, 0]);
    await other[Symbol.asyncDispose]();
  });

  it("rejects an interval outside its range", () => {
    for (const intervalMs of [0, 9, 60_001, NaN]) {
      assertThrows(() => eventLoopLag({ intervalMs }), RangeError, "intervalMs");
    }
  });

  it("detects a blocked event loop with the system clock", async () => {
    const seen = new Promise<number>((resolve) => {
      const lag = eventLoopLag({
        intervalMs: 10,
        onSample(lagMs) {
          void lag.close();
          resolve(lagMs);
        },
      });
    });
    // The sampler's timer is unreferenced, so this one keeps the process alive.
    const alive = setTimeout(() => {}, 5000);
    const end = performance.now() + 60;
    while (performance.now() < end);
    assertGreaterOrEqual(await seen, 45);
    clearTimeout(alive);
  });
});

it("eventLoopLag() keeps sampling when onSample throws", () => {
  const clock = new VirtualClock();
  let samples = 0;
  eventLoopLag({
    clock,
    onSample() {
      samples += 1;
      throw new Error("a bug");
    },
  });
  block(clock, 100);
  block(clock, 100);
  assertEquals(samples, 2);
});
