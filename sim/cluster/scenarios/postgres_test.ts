// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { runCluster } from "../run.ts";
import { scenario } from "./postgres.ts";

describe("simulated clusters on a model of PostgreSQL", () => {
  // The second has the trial of a lossy load.
  for (const seed of [1, 62]) {
    it(`hold every invariant with seed ${seed}`, { timeout: 120_000 }, async () => {
      const { violation } = await runCluster(seed, { scenario });
      assertEquals(
        violation,
        undefined,
        `deno task sim:cluster --scenario postgres --seed ${seed}`,
      );
    });
  }
});
