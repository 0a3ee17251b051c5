// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { skippedVersions, VERSIONS_PER_SECOND as SECOND } from "./versions.ts";

describe("the versions that a command skips", () => {
  const state = { partitions: [{ version: 100 * SECOND + 5 }, { version: 3 }] };
  const skippedSeconds = (changes, clockSeconds) => {
    const atMs = Date.UTC(2020, 0, 1) + clockSeconds * 1_000;
    return skippedVersions(state, { type: "assign", changes, atMs }, 100 * SECOND + 9) / SECOND;
  };
  const load = (partition) => ({ partition, load: "a~1" });

  it("take a load past the wall clock, in whole seconds", () => {
    assertEquals(skippedSeconds([load(0)], 700.5), 601);
  });

  it("leave room for a million tokens of each loaded partition, with any clock", () => {
    assertEquals(skippedSeconds([load(0), load(1)], -50), 1);
    assertEquals(skippedSeconds([load(1)], 0), 0);
  });

  it("are none for other assignments, and for an advance to the past", () => {
    assertEquals(skippedSeconds([{ partition: 0, lead: "a~1" }], 700), 0);
    assertEquals([5, 12].map((past) => skippedVersions(state, { type: "advance", past }, 9)), [
      0,
      3,
    ]);
  });
});
