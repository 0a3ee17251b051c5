// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { ClaimGate } from "./claim_gate.ts";

/** A gate that holds `count` slots from time 0. `released` gets the times of their release. */
function holding(count, costMs) {
  const own = { nowMs: 0, isBehind: true, released: [], timers: new Set() };
  own.gate = new ClaimGate({
    clock: {
      now: () => own.nowMs,
      setTimer: (_, act) => (own.timers.add(act), () => own.timers.delete(act)),
    },
    isBehind: () => own.isBehind,
    costMs: () => costMs,
  });
  own.end = () => own.gate.admit(own.nowMs)?.then(() => own.released.push(own.nowMs));
  own.advance = async (ms, stepMs = 4) => {
    for (; ms > 0; ms -= stepMs, await null) {
      own.nowMs += stepMs;
      for (const act of [...own.timers]) own.timers.delete(act), act();
    }
  };
  for (let i = 0; i < count; i++) own.end();
  return own;
}

describe("ClaimGate", () => {
  it("releases slots at an eighth of the capacity while the thread is behind", async () => {
    const own = holding(3, 20);
    await own.advance(400);
    assertEquals([own.released, own.timers.size], [[4, 164, 324], 0]);
  });

  it("releases them as fast as jobs can run once it has caught up, and then holds none", async () => {
    const own = holding(3, 20);
    own.isBehind = false;
    await own.advance(100);
    assertEquals([own.released, own.end(), own.timers.size], [[4, 24, 44], undefined, 0]);
  });

  it("passes an ended job's turn to the oldest slot, which uses up the capacity", async () => {
    const own = holding(2, 20);
    own.isBehind = false;
    await own.advance(16);
    own.end();
    await null;
    await own.advance(100);
    assertEquals(own.released, [4, 16, 36]);
  });

  it("releases no more than 16 ms of jobs after a long turn", async () => {
    for (const [costMs, count] of [[5, 3], [0, 50]]) {
      const own = holding(50, costMs);
      await own.advance(1_000, 1_000);
      assertEquals(own.released.length, count);
    }
  });

  it("releases all when it closes, and leaves no timer", async () => {
    const own = holding(2, 20);
    own.gate.close();
    await null;
    assertEquals([own.released, own.timers.size], [[0, 0], 0]);
  });
});
