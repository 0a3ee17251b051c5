// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { StateWatchdog } from "./state_watchdog.ts";

/** The first time at which a member is stale, with the controller at version 100. */
function staleAtMs(versionAt, leaseMs = 2_000, isOverloaded = false) {
  const watchdog = new StateWatchdog(leaseMs, 0);
  watchdog.observe(100);
  for (let ms = 0; ms < 60_000; ms += 500) {
    if (watchdog.check(versionAt(ms), ms, isOverloaded)) return ms;
  }
}

describe("StateWatchdog", () => {
  it("finds a member stale after 4 s, or a longer lease, behind the controller", () => {
    assertEquals([staleAtMs(() => 99), staleAtMs(() => 99, 9_000)], [4_000, 9_000]);
  });

  it("gives an overloaded member five times as long", () => {
    assertEquals(staleAtMs(() => 99, 2_000, true), 20_000);
  });

  it("accepts a member that is current, or that advances", () => {
    assertEquals(staleAtMs(() => 100), undefined);
    assertEquals(staleAtMs((ms) => Math.floor(ms / 3_000)), undefined);
  });

  it("counts unanswered renewals for up to 2 s, unless the member is new or was current since", () => {
    // The member has version 99, and learns of version 100 at 10 s.
    const delayMs = (isAnsweredAt) => {
      const watchdog = new StateWatchdog(2_000, 0);
      for (let ms = 0; ms < 60_000; ms += 500) {
        if (ms >= 10_000) watchdog.observe(100);
        else if (isAnsweredAt(ms)) watchdog.observe(99);
        if (watchdog.check(99, ms)) return ms - 10_000;
      }
    };
    assertEquals([delayMs((ms) => ms < 9_000), delayMs((ms) => ms === 0)], [3_000, 2_000]);
    assertEquals([delayMs(() => false), delayMs((ms) => ms % 9_500 === 0)], [4_000, 4_000]);
  });

  it("does not count the wait for its first renewal", () => {
    const watchdog = new StateWatchdog(2_000, 0);
    watchdog.check(99, 0);
    watchdog.observe(100);
    const timesMs = Array.from({ length: 10 }, (_, i) => 500 * (i + 1));
    assertEquals(timesMs.find((ms) => watchdog.check(99, ms)), 4_500);
  });

  it("counts little of a pause, and forgets a version that a restore has undone", () => {
    const watchdog = new StateWatchdog(2_000, 0);
    watchdog.observe(100);
    const results = [0, 1, 2, 3, 4].map((minutes) => watchdog.check(99, minutes * 60_000));
    assertEquals(results, [false, false, false, false, true]);
    watchdog.observe(99);
    assertEquals(watchdog.check(99, 300_000), false);
  });
});
