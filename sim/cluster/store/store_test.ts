import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { readFile } from "node:fs/promises";
import { describe, it } from "node:test";
import { needs } from "../../../tests/_needs.ts";
import { patched } from "../../planted/patch.ts";
import { playCluster } from "../play.ts";
import { scenario as budget } from "../scenarios/budget.ts";
import { scenario as operations } from "../scenarios/operations.ts";
import { scenario } from "../scenarios/store.ts";
import { budgetBugs, operationBugs, storeBugs } from "./bugs.ts";

describe("simulated stores", () => {
  it("keep acknowledged writes", { timeout: 300_000 }, async () => {
    const { violation, counts } = await playCluster(2, { scenario });
    assertEquals(violation, undefined, "deno task sim:cluster --scenario store --seed 2");
    assert(counts["checked"]! > 0);
  });

  it("expire, evict and count as their models do", { timeout: 300_000 }, async () => {
    const { violation, counts } = await playCluster(2, { scenario: operations });
    assertEquals(violation, undefined, "deno task sim:cluster --scenario operations --seed 2");
    assert(counts["checked"]! > 0);
  });

  it("stay within the memory budget", { timeout: 300_000 }, async () => {
    const { violation, counts } = await playCluster(2, { scenario: budget });
    assertEquals(violation, undefined, "deno task sim:cluster --scenario budget --seed 2");
    assert(counts["refused"]! > 0);
  });

  it("have planted bugs that fit the sources", needs("read"), async () => {
    for (
      const patch of [...storeBugs, ...operationBugs, ...budgetBugs].flatMap(({ patches }) =>
        patches
      )
    ) {
      const source = await readFile(
        new URL(`../../../${patch.file}`, import.meta.url),
        "utf8",
      );
      assertNotEquals(patched(source, patch), source);
    }
  });
});
