// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { WriteDelay } from "./write_delay.ts";

const many = (ms) => Array(400).fill(ms);

/** For how long transfers yield after these commits. */
function yieldMs(beforeMs, duringMs) {
  const delay = new WriteDelay();
  for (const ms of beforeMs) delay.committed(ms, false, 0);
  for (const ms of duringMs) delay.committed(ms, true, 0);
  let nowMs = 0;
  while (nowMs < 1_000 && delay.isExcessive(nowMs)) nowMs++;
  return nowMs;
}

describe("WriteDelay", () => {
  const cases = [
    ["tolerates 15 ms", [], many(15), 0],
    ["yields for ten times the delay beyond that", [], [20], 50],
    ["yields for at most half a second", [], [5_000], 500],
    ["keeps yielding although the next commit is fast", [], [20, 1], 50],
    ["ignores a slow commit before the transfer", [5_000], [], 0],
    ["tolerates commits that were as slow without transfers", many(60), many(74), 0],
    ["counts the delay from their usual time", many(60), [79.95], 50],
    ["does not take one failover for the usual time", [5_000], [20], 32],
    ["does not get used to a transfer's delays", [], [...many(15), 20], 50],
    ["forgets a slow period during a transfer too", many(60), [...many(0), 20], 50],
  ];
  for (const [name, beforeMs, duringMs, expectedMs] of cases) {
    it(name, () => assertEquals(yieldMs(beforeMs, duringMs), expectedMs));
  }
});
