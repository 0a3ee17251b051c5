// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { END_CURSOR } from "../table/table.ts";
import { continueListing } from "./prefix_calls.ts";

/** Lists partitions that have one page each, of these lengths. @returns The pages of each step. */
async function stepsOf(lengths) {
  const run = (partition) =>
    Promise.resolve({ entries: [[partition, "x".repeat(lengths[partition])]], cursor: END_CURSOR });
  const context = { requests: { run }, defer: queueMicrotask };
  const steps = [];
  let remaining = lengths.map((_, partition) => ({ partition, cursor: 0 }));
  while (remaining.length > 0) {
    const listing = await continueListing(context, "", remaining, undefined);
    steps.push(listing.entries.map(([key]) => key));
    remaining = listing.remaining;
  }
  assertEquals(steps.flat(), [...lengths.keys()]);
  return steps.map(({ length }) => length);
}

describe("a listing", () => {
  const pages = (count, length) => Array(count).fill(length);

  it("fetches 16 pages of small entries at once, after its first step", async () => {
    for (const length of [0, 135_000]) {
      assertEquals(await stepsOf(pages(40, length)), [4, 16, 16, 4]);
    }
  });

  it("fetches about 2 MiB of large entries at once", async () => {
    assertEquals(await stepsOf(pages(14, 500_000)), [4, 5, 5]);
    assertEquals(await stepsOf(pages(7, 3_000_000)), [4, 1, 1, 1]);
  });

  it("widens its steps gradually after a large page", async () => {
    assertEquals(await stepsOf([1_000_000, ...pages(28, 0)]), [4, 3, 3, 4, 5, 7, 3]);
  });
});
