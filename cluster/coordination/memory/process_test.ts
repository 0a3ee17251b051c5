// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { SimProcess } from "./process.ts";
import { VirtualTime } from "./virtual_time.ts";

describe("SimProcess", () => {
  it("has a clock that does not jump when it is paused after its machine slept", async () => {
    const time = new VirtualTime();
    const sim = new SimProcess(time);
    const read: number[] = [];
    for (const suspended of [true, false, true]) {
      sim.pause(1_000, { suspended });
      for (let half = 0; half < 2; half++) {
        read.push(sim.clock.now());
        await time.advance(500);
      }
    }
    assertEquals(read, [0, 0, 0, 500, 1_000, 1_000]);
  });
});
