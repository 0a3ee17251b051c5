import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { type Sight, Succession } from "./succession.ts";

/** When an unresponsive holder is replaced, with a 5 s lease and four ticks a second. */
function takenMs(sight: (nowMs: number) => Partial<Sight>): number | undefined {
  const succession = new Succession(5_000);
  const usual = { answers: true, slow: false, holder: "a", beat: 1, lost: false, others: true };
  return Array.from({ length: 100 }, (_, look) => look * 250).find((nowMs) =>
    succession.look({ ...usual, role: "member", reachedMs: 0, ...sight(nowMs) }, nowMs) === "take"
  );
}

describe("Succession", () => {
  it("acquires the key after half a lease without a heartbeat, and later on a new member", () => {
    assertEquals(takenMs((beat) => ({ beat })), undefined);
    assertEquals([takenMs(() => ({})), takenMs(() => ({ role: "new" }))], [2_500, 5_000]);
  });

  it("restarts its timer after an etcd outage", () => {
    assertEquals(takenMs((ms) => ({ answers: ms < 2_000 || ms >= 9_000 })), 11_500);
  });

  it("completes although every etcd response is slow", () => {
    assertEquals(takenMs((ms) => ({ slow: ms % 2_500 > 1_500 })), 3_250);
  });
});
