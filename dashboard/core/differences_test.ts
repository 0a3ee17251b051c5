// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { reportOf } from "../_harness.ts";
import { Differences } from "./differences.ts";

/** Who differs at each of some looks, when a and b have one version and c another. */
function named(ordered: boolean, looks: readonly (readonly [number, number])[], gapMs = 1_000) {
  const differences = new Differences(ordered);
  return looks.map(([most, own], i) => {
    const reports = [reportOf("c", own), reportOf("a", most), reportOf("b", most)];
    return [...differences.compare(reports, i * gapMs).keys()].join();
  });
}

describe("a view that differs", () => {
  it("counts after 2 s, and no more once it is the same", () => {
    assertEquals(named(true, [[2, 1], [3, 1], [4, 1], [4, 4], [5, 4]]), ["", "", "c", "", ""]);
  });

  it("does not count on a member that is always one step late, or early", () => {
    assertEquals(named(true, [[2, 1], [3, 2], [4, 3], [5, 4]]), ["", "", "", ""]);
    assertEquals(named(true, [[1, 2], [2, 3], [3, 4], [4, 5]]), ["", "", "", ""]);
  });

  it("counts though it changes, where versions have no order", () => {
    assertEquals(named(false, [[2, 1], [3, 2], [4, 3]]), ["", "", "c"]);
  });

  it("does not count for two moments that lie far apart", () => {
    assertEquals(named(false, [[2, 1], [3, 2]], 60_000), ["", ""]);
  });

  it("counts at the first comparison if both views are old, and against the older of two", () => {
    const compare = (
      ageMs: number,
    ) => [...new Differences(true).compare([reportOf("a", 1, 9_000), reportOf("b", 3, ageMs)], 0)];
    assertEquals(compare(1_999), []);
    assertEquals(compare(2_000), [["a", {
      forMs: 2_000,
      lines: [
        "sees m2, m3 as no member; most say up",
        "sees another leader for 1 partition: 0",
        "has an older state than the others",
      ],
    }]]);
  });
});
