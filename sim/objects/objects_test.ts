// @ts-nocheck: test code
import { assertEquals, assertGreater } from "@std/assert";
import { describe, it } from "node:test";
import { runCluster } from "../cluster/run.ts";
import { scenario } from "../cluster/scenarios/objects.ts";

describe("simulated objects", () => {
  it(
    "have one owner at a time, and neither lose nor duplicate writes",
    { timeout: 300_000 },
    async () => {
      let audits = 0;
      for (const seed of [1, 2, 3, 4]) {
        const { violation, counts } = await runCluster(seed, { scenario });
        assertEquals(
          violation,
          undefined,
          `${violation}: deno task sim:cluster --scenario objects --seed ${seed}`,
        );
        audits += counts.audits ?? 0;
      }
      assertGreater(audits, 0);
    },
  );
});
