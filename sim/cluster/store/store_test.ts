// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { runCluster } from "../run.ts";
import { scenario as budget } from "../scenarios/budget.ts";
import { scenario as operations } from "../scenarios/operations.ts";
import { scenario as rollback } from "../scenarios/rollback.ts";
import { scenario } from "../scenarios/store.ts";
import { scenario as threads } from "../scenarios/threads.ts";

describe("simulated stores", () => {
  it(
    "keep acknowledged writes, also of a client, and replay exactly",
    { timeout: 300_000 },
    async () => {
      const result = await runCluster(2, { scenario }), { violation, counts } = result;
      assertEquals(violation, undefined, "deno task sim:cluster --scenario store --seed 2");
      assertEquals(await runCluster(2, { scenario }), result);
      assert(counts["checked"]! > 0);
    },
  );

  it("expire, evict and count as their models do", { timeout: 300_000 }, async () => {
    const { violation, counts } = await runCluster(2, { scenario: operations });
    assertEquals(violation, undefined, "deno task sim:cluster --scenario operations --seed 2");
    assert(counts["checked"]! > 0);
  });

  it(
    "may drop a listed replica whose restored disk holds an earlier one",
    { timeout: 300_000 },
    async () => {
      const { violation } = await runCluster(100196, { scenario: rollback });
      assertEquals(violation, undefined, "deno task sim:cluster --scenario rollback --seed 100196");
    },
  );

  it(
    "may serve a nearest read that reaches the engine once it is in sync",
    { timeout: 300_000 },
    async () => {
      const { violation } = await runCluster(10007021, { scenario: threads });
      assertEquals(
        violation,
        undefined,
        "deno task sim:cluster --scenario threads --seed 10007021",
      );
    },
  );

  it("stay within the memory budget", { timeout: 300_000 }, async () => {
    // Not every schedule fills a member during its faults.
    for (let seed = 2, refused = 0; refused === 0; seed++) {
      assert(seed < 8, "no seed had a refused write");
      const { violation, counts } = await runCluster(seed, { scenario: budget });
      assertEquals(violation, undefined, `deno task sim:cluster --scenario budget --seed ${seed}`);
      refused = counts["refused"] ?? 0;
    }
  });
});
