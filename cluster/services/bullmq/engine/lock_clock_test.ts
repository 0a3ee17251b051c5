// @ts-nocheck: test code
import { assertAlmostEquals } from "@std/assert";
import { describe, it } from "node:test";
import { SimProcess } from "../../../coordination/memory/process.ts";
import { VirtualTime } from "../../../coordination/memory/virtual_time.ts";
import { pause } from "../../../../kit/scheduling/clock_waits.ts";
import { LockClock } from "./lock_clock.ts";

describe("LockClock", () => {
  it("stops for a stalled commit that began during a quick one", async () => {
    const time = new VirtualTime(), { clock } = new SimProcess(time);
    const locks = new LockClock(clock);
    const commits = [pause(clock, 10), pause(clock, 5_000)];
    const nextCommit = () => commits.shift();
    locks.observe(nextCommit);
    locks.observe(nextCommit);
    await time.advance(4_000);
    assertAlmostEquals(locks.nowMs, 260, 1);
    await time.advance(2_000);
    assertAlmostEquals(locks.nowMs, 1_260, 1);
  });

  it("stops until each refused sender is admitted or gone", async () => {
    const time = new VirtualTime(), { clock } = new SimProcess(time);
    const locks = new LockClock(clock);
    const assertAfter = async (ms, lockMs) => {
      await time.advance(ms);
      assertAlmostEquals(locks.nowMs, lockMs, 1);
    };
    await time.advance(100);
    for (const sender of "ab") locks.refuse(sender);
    locks.admit("b");
    await assertAfter(1_000, 100);
    await time.advance(500);
    locks.admit("a");
    await assertAfter(100, 200);
    locks.refuse("gone");
    await assertAfter(3_000, 1_200);
  });
});
