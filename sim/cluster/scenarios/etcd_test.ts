// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { runCluster } from "../run.ts";
import { scenario } from "./etcd.ts";

describe("simulated clusters on a model of etcd", () => {
  for (const seed of [1, 2]) {
    it(`hold every invariant with seed ${seed}`, { timeout: 120_000 }, async () => {
      const { violation } = await runCluster(seed, { scenario });
      assertEquals(violation, undefined, `deno task sim:cluster --scenario etcd --seed ${seed}`);
    });
  }
});
