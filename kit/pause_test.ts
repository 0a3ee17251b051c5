import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { pause, pauseAtMost, within } from "./pause.ts";

function manualClock() {
  const timers = new Set<() => void>();
  return {
    timers,
    now: () => 0,
    setTimer: (_ms, fire) => (timers.add(fire), () => void timers.delete(fire)),
    fire: () => [...timers].forEach((fire) => timers.delete(fire) && fire()),
  };
}

describe("pause() and pauseAtMost()", () => {
  it("resolve when the timer fires", async () => {
    const clock = manualClock();
    const { signal } = new AbortController();
    const all = [pause(clock, 5), pause(clock, 5, signal), pauseAtMost(clock, 5, signal)];
    assertEquals(clock.timers.size, 3);
    clock.fire();
    await Promise.all(all);
  });

  it("reject and resolve on abort, before or during the wait, and leave no timer", async () => {
    const clock = manualClock();
    const abort = new AbortController();
    const both = () => [
      assertRejects(() => pause(clock, 5, abort.signal), RangeError),
      pauseAtMost(clock, 5, abort.signal),
    ];
    const waiting = both();
    abort.abort(new RangeError());
    await Promise.all([...waiting, ...both()]);
    assertEquals(clock.timers.size, 0);
  });
});

describe("within()", () => {
  it("settles as its promise does, or with undefined, and leaves no timer", async () => {
    const clock = manualClock();
    assertEquals(await within(clock, 5, Promise.resolve(1)), 1);
    await assertRejects(() => within(clock, 5, Promise.reject(new RangeError())), RangeError);
    assertEquals(clock.timers.size, 0);
    const late = within(clock, 5, new Promise(() => {}));
    clock.fire();
    assertEquals(await late, undefined);
  });
});
