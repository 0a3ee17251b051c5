// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { pause, pauseAtMost, within } from "./clock_waits.ts";
import { VirtualClock } from "../../tests/support/virtual_clock.ts";

describe("pause() and pauseAtMost()", () => {
  it("resolve when the timer fires", async () => {
    const clock = new VirtualClock();
    const { signal } = new AbortController();
    const all = [pause(clock, 5), pause(clock, 5, signal), pauseAtMost(clock, 5, signal)];
    assertEquals(clock.pending, 3);
    clock.run(5);
    await Promise.all(all);
  });

  it("reject and resolve on abort, before or during the wait, and leave no timer", async () => {
    const clock = new VirtualClock();
    const abort = new AbortController();
    const both = () => [
      assertRejects(() => pause(clock, 5, abort.signal), RangeError),
      pauseAtMost(clock, 5, abort.signal),
    ];
    const waiting = both();
    abort.abort(new RangeError());
    await Promise.all([...waiting, ...both()]);
    assertEquals(clock.pending, 0);
  });
});

describe("within()", () => {
  it("settles as its promise does, or with undefined, and leaves no timer", async () => {
    const clock = new VirtualClock();
    assertEquals(await within(clock, 5, Promise.resolve(1)), 1);
    await assertRejects(() => within(clock, 5, Promise.reject(new RangeError())), RangeError);
    assertEquals(clock.pending, 0);
    const late = within(clock, 5, new Promise(() => {}));
    clock.run(5);
    assertEquals(await late, undefined);
  });
});
