// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { SAMPLE_INTERVAL_MS } from "../../../../dashboard/core/inventory.ts";
import { mergeInventories } from "../../../../dashboard/core/inventory_merge.ts";
import { StoreStats } from "../../../store/stats.ts";
import { VirtualClock } from "../../../../tests/support/virtual_clock.ts";
import { Traffic } from "./traffic.ts";

/** The inventory of a member that has made one call. */
async function afterCall(tookMs) {
  const [clock, stats] = [new VirtualClock(0), new StoreStats()];
  const { writes } = stats.of("s");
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

  it("is that of the slowest member", async () => {
    assertEquals(mediansMs(await afterCall(7_800), await afterCall(3)), [7_500]);
    assertEquals(mediansMs(await afterCall(3), await afterCall(7_800)), [7_500]);
  });
});
