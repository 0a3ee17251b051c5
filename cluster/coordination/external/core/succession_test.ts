// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { type Observation, Succession } from "./succession.ts";

/** When an unresponsive holder is replaced, with a 5 s lease and four ticks a second. */
function takenMs(observation: (nowMs: number) => Partial<Observation>): number | undefined {
  const succession = new Succession(5_000);
  const usual = { available: true, slow: false, holder: "a", beat: 1, lost: false, others: true };
  return Array.from({ length: 100 }, (_, tick) => tick * 250).find((nowMs) =>
    succession.tick({ ...usual, role: "member", reachedMs: 0, ...observation(nowMs) }, nowMs) ===
    "take"
  );
}

describe("Succession", () => {
  it("acquires the key after half a lease without a heartbeat, and later on a new member", () => {
    assertEquals(takenMs((beat) => ({ beat })), undefined);
    assertEquals([takenMs(() => ({})), takenMs(() => ({ role: "new" }))], [2_500, 5_000]);
  });

  it("restarts its timer after an etcd outage", () => {
    assertEquals(takenMs((ms) => ({ available: ms < 2_000 || ms >= 9_000 })), 11_500);
  });

  it("completes although every etcd response is slow", () => {
    assertEquals(takenMs((ms) => ({ slow: ms % 2_500 > 1_500 })), 3_250);
  });
});
