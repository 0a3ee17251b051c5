// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assert, assertEquals } from "@std/assert";
import { TurnClock } from "./turn_clock.ts";

function loop() {
  const timers = new Set();
  const own = {
    timers,
    nowMs: 0,
    /** Lets time pass, then fires the timers that are due. */
    turn(ms) {
      own.nowMs += ms;
      for (const timer of [...timers].sort((a, b) => a.dueMs - b.dueMs)) {
        if (timer.dueMs <= own.nowMs && timers.delete(timer)) timer.fire();
      }
    },
    /** The number of turns until a timer fires. */
    turnsFor(afterMs, turnMs) {
      let turns = 0, hasFired = false;
      own.clock.setTimer(afterMs, () => hasFired = true);
      for (; !hasFired && turns < 1_000; turns++) own.turn(turnMs);
      return turns;
    },
  };
  own.clock = new TurnClock({
    now: () => own.nowMs,
    setTimer(afterMs, fire) {
      const timer = { dueMs: own.nowMs + afterMs, fire };
      timers.add(timer);
      return () => timers.delete(timer);
    },
  }, 100);
  return own;
}

describe("TurnClock", () => {
  it("is the real clock on an idle event loop, and adds no timer", () => {
    const own = loop();
    assertEquals([own.turnsFor(500, 10), own.clock.now(), own.timers.size], [50, 500, 0]);
  });

  it("fires a timer that was due in a pause, and skips the rest of that unless it has been read", () => {
    const own = loop();
    assertEquals([own.turnsFor(500, 3_000), own.clock.now()], [1, 540]);
    const other = loop();
    other.nowMs = 3_000;
    const readMs = other.clock.now();
    other.clock.observe(2_500);
    assertEquals([readMs, other.clock.now()], [3_000, 3_000]);
  });

  it("counts turns once they are long, and returns to real time afterwards", () => {
    const own = loop();
    const blocked = [];
    own.clock.turnListeners.add((ms) => blocked.push(ms));
    own.clock.now();
    own.clock.observe(290);
    assertEquals([own.turnsFor(500, 300), own.clock.now()], [5, 500]);
    assertEquals(blocked, [290, 299, 299, 299, 299, 299]);
    assertEquals([own.turnsFor(500, 5), own.timers.size], [100, 0]);
  });

  it("never goes back, and cancels a timer that it has set again", () => {
    const own = loop();
    own.clock.observe(20);
    const cancel = own.clock.setTimer(250, () => assert(false));
    const readings = [own.clock.now()];
    for (const ms of [300, 7, 1_000]) own.turn(ms), readings.push(own.clock.now());
    cancel();
    own.nowMs += 500;
    own.clock.close();
    own.clock.observe(100);
    assertEquals([...readings, own.clock.now()], [0, 100, 107, 207, 307]);
    assertEquals([own.timers.size, own.turnsFor(600, 300)], [0, 2]);
  });
});
