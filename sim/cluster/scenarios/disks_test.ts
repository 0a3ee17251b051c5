// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { runCluster } from "../run.ts";
import { scenario } from "./disks.ts";

describe("simulated clusters with a harmed disk", () => {
  it("lose no write, and replay identically on real files", { timeout: 120_000 }, async () => {
    const traces = [[], []];
    for (const trace of traces) {
      const log = (atMs, text) => trace.push(`${atMs} ${text.split("\n", 1)[0]}`);
      const { violation } = await runCluster(1, { scenario, log });
      assertEquals(violation, undefined, "deno task sim:cluster --scenario disks --seed 1");
    }
    assertEquals(traces[0], traces[1]);
  });
});
