// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { skippedVersions, storesIndexOf, VERSIONS_PER_SECOND as SECOND } from "./versions.ts";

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

describe("the log index of the last new store", () => {
  // The log began at version 1,000. Its entries 6 and 21 each skipped 100 versions.
  const gaps = [[1_005, 1_106], [1_120, 1_221]];
  const indexOf = (generations, more) =>
    storesIndexOf({
      partitions: generations.map((storeGeneration) => ({ storeGeneration })),
      ...{ baseVersion: 1_200, gaps, ...more },
    });

  it("does not depend on the versions that were skipped before or after it", () => {
    const versions = [1_003, 1_005, 1_107, 1_120, 1_230];
    assertEquals(versions.map((version) => indexOf([1_001, version])), [3, 5, 7, 20, 30]);
  });

  it("is never too low after more restarts than the state keeps gaps", () => {
    const afterRestarts = (count) => {
      // Each restart adds an entry that skips 100 versions, the first at index 11.
      const all = Array.from({ length: count }, (_, i) => [1_010 + 101 * i, 1_111 + 101 * i]);
      return indexOf([1_003], { baseVersion: 1_000 + 100 * count, gaps: all.slice(-32) });
    };
    assertEquals([31, 32, 33, 40].map(afterRestarts), [3, 10, 11, 18]);
  });

  it("is 0 without a store, or if a database has the data", () => {
    assertEquals(
      [indexOf([]), indexOf([undefined]), indexOf([1_230], { persistence: {} })],
      [0, 0, 0],
    );
  });
});
