// @ts-nocheck: test code
import { assertAlmostEquals } from "@std/assert";
import { describe, it } from "node:test";
import { SimProcess } from "../../../coordination/memory/process.ts";
import { VirtualTime } from "../../../coordination/memory/virtual_time.ts";
import { pause } from "../../../kit/scheduling/clock_waits.ts";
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
});
