// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers";
import { Pin } from "./pin.ts";

describe("a request on a new link", () => {
  it("waits for all earlier ones, each time that their member closes", async () => {
    const clock = { setTimer: () => () => {} }, links = [{}, {}, {}];
    const pin = new Pin(links[0]);
    for (const i of [0, 1]) {
      const responses = [Promise.withResolvers(), Promise.withResolvers()], events = [];
      for (const { promise } of responses) pin.add(links[i], promise);
      assertEquals([pin.link === links[i], pin.turnOn(links[i + 1], clock)], [true, undefined]);
      links[i].isClosing = true;
      const turn = pin.turnOn(links[i + 1], clock).then(() => events.push("turn"));
      for (const { resolve } of responses.toReversed()) {
        events.push("response");
        resolve();
        await new Promise(setImmediate);
      }
      await turn;
      assertEquals(events, ["response", "response", "turn"]);
    }
  });
});
