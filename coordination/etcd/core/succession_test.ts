import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { type Sight, Succession } from "./succession.ts";

/** When the key of a silent holder is taken, with a lease of 5 s and four looks a second. */
function takenMs(sight: (nowMs: number) => Partial<Sight>): number | undefined {
  const succession = new Succession(5_000);
  const usual = { answers: true, slow: false, holder: "a", beat: 1, lost: false, others: true };
  return Array.from({ length: 100 }, (_, look) => look * 250).find((nowMs) =>
    succession.look({ ...usual, role: "member", reachedMs: 0, ...sight(nowMs) }, nowMs) === "take"
  );
}

describe("Succession", () => {
  it("takes the key after half a lease without a beat, and a newcomer later", () => {
    assertEquals(takenMs((beat) => ({ beat })), undefined);
    assertEquals([takenMs(() => ({})), takenMs(() => ({ role: "new" }))], [2_500, 5_000]);
  });

  it("counts anew after etcd was away", () => {
    assertEquals(takenMs((ms) => ({ answers: ms < 2_000 || ms >= 9_000 })), 11_500);
  });

  it("comes to an end though etcd is slow with each answer", () => {
    assertEquals(takenMs((ms) => ({ slow: ms % 2_500 > 1_500 })), 3_250);
  });
});
