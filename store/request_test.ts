import { describe, it } from "node:test";
import { assertEquals, assertRejects } from "@std/assert";
import { ClusterError } from "../coordination/errors.ts";
import { StoreRequest } from "./request.ts";

describe("Request", () => {
  for (const [what, clock] of [["was paused", "monotonic"], ["slept", "wall"]] as const) {
    it(`repeats no write that its leader may have forgotten, after the machine ${what}`, async () => {
      const nowMs = { monotonic: 0, wall: 0 };
      let sent = 0;
      const request = new StoreRequest(
        {
          clock: { now: () => nowMs.monotonic, setTimer: () => () => {} },
          wallMs: () => nowMs.wall,
          leaseMs: 2_500,
          ask: () => (sent++, { type: "elsewhere", heard: true }),
        },
        1,
        0,
      );
      const written = request.ask({
        type: "write",
        sets: [["k", "1"]],
        by: ["a", 1, 1],
        on: undefined,
        hurry: false,
      });
      request.again();
      nowMs[clock] += 600_000;
      request.again();
      assertEquals(sent, 2);
      assertEquals((await assertRejects(() => written, ClusterError)).outcome, "unknown");
    });
  }
});
