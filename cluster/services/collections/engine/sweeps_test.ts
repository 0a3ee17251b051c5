// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Sweeps } from "./sweeps.ts";

describe("Sweeps", () => {
  it("let a call wait for a long sweep, but not for the short ones that follow it", () => {
    let nowMs = 0;
    const sweeps = new Sweeps({
      clock: { now: () => nowMs },
      local: { timing: { responseMs: 500, retryMs: 100 } },
      data: { budget: { pressures: new Map([["a", { full: ["log"] }]]) } },
      rpc: { respond() {} },
      state: { members: [] },
    });
    const log = new Set(["log"]);
    const waitedMs = [];
    // The call and the long sweep begin at 0. Another partition keeps starting short ones.
    for (; nowMs <= 20_000; nowMs += 100) {
      sweeps.report(log, nowMs);
      if (nowMs <= 10_000) sweeps.report(log, 0);
      if (sweeps.mayRelieve("log", nowMs)) waitedMs.push(nowMs);
    }
    assertEquals(waitedMs, Array.from({ length: 106 }, (_, i) => i * 100));
    assertEquals(sweeps.mayRelieve("log", 1), true);
  });
});
