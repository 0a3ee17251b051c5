import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { readFile } from "node:fs/promises";
import { describe, it } from "node:test";
import { needs } from "../../../tests/_needs.ts";
import { patched } from "../../planted/patch.ts";
import { playCluster } from "../play.ts";
import { scenario as operations } from "../scenarios/operations.ts";
import { scenario } from "../scenarios/store.ts";
import { operationBugs, storeBugs } from "./bugs.ts";

describe("simulated stores", () => {
  it("keep what was confirmed", { timeout: 300_000 }, async () => {
    const { violation, counts } = await playCluster(2, { scenario });
    assertEquals(violation, undefined, "deno task sim:cluster --scenario store --seed 2");
    assert(counts["checked"]! > 0);
  });

  it("expire, evict and count as their models do", { timeout: 300_000 }, async () => {
    const { violation, counts } = await playCluster(2, { scenario: operations });
    assertEquals(violation, undefined, "deno task sim:cluster --scenario operations --seed 2");
    assert(counts["checked"]! > 0);
  });

  it("have planted bugs that fit the sources", needs("read"), async () => {
    for (const patch of [...storeBugs, ...operationBugs].flatMap(({ patches }) => patches)) {
      const source = await readFile(
        new URL(`../../../${patch.file}`, import.meta.url),
        "utf8",
      );
      assertNotEquals(patched(source, patch), source);
    }
  });
});
