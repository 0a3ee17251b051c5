// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Recovery } from "./recovery.ts";

/** Each character is a second; `x` is a problem. The limits are 4 s and 8 s. */
function measure(calls: string, health: string) {
  let second = 0;
  const recovery = new Recovery([
    { name: "calls", limitMs: 4_000, problems: () => calls[second] === "x" ? ["slow"] : [] },
    { name: "health", limitMs: 8_000, problems: () => health[second] === "x" ? ["down"] : [] },
  ]);
  while (second < 100 && !recovery.poll(second * 1_000)) second++;
  return recovery.failure ?? [...recovery.tookMs.values()];
}

describe("Recovery", () => {
  it("reports the last problem of each condition, also after a relapse", () => {
    assertEquals(measure("", ""), [0, 0]);
    assertEquals(measure(".x..x", "xxxxxxx"), [4_000, 6_000]);
  });

  it("holds each condition to its own limit", () => {
    assertEquals(measure("......x", "xxxxx"), "calls took over 4 s: slow");
    assertEquals(measure("", "x".repeat(10)), "health took over 8 s: down");
  });
});
