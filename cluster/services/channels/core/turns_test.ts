// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import * as fc from "fast-check";
import { describe, it } from "node:test";
import { Turns } from "./turns.ts";

describe("the turns of publishers", () => {
  it("keep the order of each publisher and of each channel, also across a reset", async () => {
    const step = fc.tuple(fc.nat(2), fc.nat(2), fc.nat(5));
    await fc.assert(fc.property(fc.array(step, { size: "+1" }), (steps) => {
      const turns = new Turns(), earlier = [];
      for (const [origin, channel, reset] of steps) {
        if (reset === 0) turns.reset();
        const round = turns.assign({ origin, channel });
        const related = earlier.filter((one) => one.origin === origin || one.channel === channel);
        assert(related.every((one) => one.round <= round));
        earlier.push({ origin, channel, round });
      }
    }));
  });

  it("put a newcomer beside the message of a burst that is being delivered", () => {
    const turns = new Turns();
    const burst = Array.from({ length: 100 }, () => turns.assign({ origin: "a", channel: "x" }));
    turns.reach(burst[10]);
    assertEquals(turns.assign({ origin: "b", channel: "y" }), burst[10]);
  });
});
