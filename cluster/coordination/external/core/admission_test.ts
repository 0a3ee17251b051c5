// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Admission, NO_SECRET } from "./admission.ts";

/** Reads of the key, one a second: `a1` is beat 1 of the term `a`, `-` no key, and `!` a failure. */
function after(reads: string, fields = {}): Admission {
  const admission = new Admission();
  reads.split(" ").forEach(([id, beat], at) => {
    if (id === "!") return admission.interrupt();
    admission.observe(id === "-" ? undefined : { id, beat: +beat, ...fields }, 1_000 * (at + 1));
  });
  return admission;
}

describe("the admission of a new process", () => {
  it("takes only a later heartbeat of the same term as proof", () => {
    for (const reads of ["a1 a2", "a1 a2 a2", "a5 b1 b2"]) {
      assertEquals(after(reads).isProven, true, reads);
    }
    for (const reads of ["!", "-", "a1", "a1 a1", "a2 a1", "- a9", "a1 a2 b3", "a1 a2 -"]) {
      assertEquals(after(reads).isProven, false, reads);
    }
  });

  it("refuses another secret after any write, and otherwise waits out the sessions", () => {
    for (
      const [reads, verdict] of [
        ["a1 a2 a2 a2 a2", "running"],
        ["a1 b1", "running"],
        ["- a1", "running"],
        ["a1 a1", "wait"],
        ["a1 a1 a1", "admitted"],
        ["a1 a1 a1 !", "wait"],
        ["a1 ! a1 a1", "wait"],
      ]
    ) assertEquals(after(reads).withOtherSecret(2_000), verdict, reads);
  });

  it("pins a secret, but not the lack of one", () => {
    assertEquals(after("a1", { pinned: true, verifier: "x" }).withOtherSecret(0), "pinned");
    assertEquals(after("a1", { pinned: true, verifier: NO_SECRET }).withOtherSecret(0), "admitted");
  });
});
