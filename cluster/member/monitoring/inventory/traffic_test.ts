// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { SAMPLE_INTERVAL_MS } from "../../../../dashboard/core/inventory.ts";
import { mergeInventories } from "../../../../dashboard/core/inventory_merge.ts";
import { Durations } from "../../../../kit/pure/durations.ts";
import { StoreStats } from "../../../store/stats.ts";
import { VirtualClock } from "../../../../tests/support/virtual_clock.ts";
import { Traffic } from "./traffic.ts";

const BOUNDS_OF_0_5_MS = [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 100, 250, 1_000, 5_000, 30_000];

/** The inventory of a member that has made one call. */
async function afterCall(tookMs, boundsMs) {
  const [clock, stats] = [new VirtualClock(0), new StoreStats()];
  const { reads, writes } = stats.of("s");
  if (boundsMs) { for (const calls of [reads, writes]) calls.latency = new Durations(boundsMs); }
  const traffic = new Traffic({ clock, wallMs: () => clock.now() }, stats);
  traffic.start();
  writes.latency.add(tookMs);
  await clock.advance(SAMPLE_INTERVAL_MS);
  traffic.close();
  return { traffic: traffic.samples, counts: {}, memory: [], truncated: [], missing: [] };
}

const mediansMs = (...parts) => mergeInventories(parts, 10).traffic.map(({ p50Ms }) => p50Ms);

describe("the dashboard's median latency", () => {
  it("is close to a call of 7.8 s", async () => {
    assertEquals(mediansMs(await afterCall(7_800)), [7_500]);
  });

  it("is that of the slowest member, whichever buckets each has", async () => {
    assertEquals(mediansMs(await afterCall(7_800), await afterCall(3, BOUNDS_OF_0_5_MS)), [7_500]);
    assertEquals(mediansMs(await afterCall(3), await afterCall(600, BOUNDS_OF_0_5_MS)), [625]);
  });
});
