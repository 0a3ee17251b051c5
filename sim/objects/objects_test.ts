import { assertEquals, assertGreater, assertNotEquals } from "@std/assert";
import { readFile } from "node:fs/promises";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { playCluster } from "../cluster/play.ts";
import { scenario } from "../cluster/scenarios/objects.ts";
import { patched } from "../planted/patch.ts";
import { objectBugs } from "./bugs.ts";

describe("simulated objects", () => {
  it(
    "have one owner at a time, and lose or double nothing",
    { timeout: 300_000 },
    async () => {
      let audits = 0;
      for (const seed of [1, 2, 3, 4]) {
        const { violation, counts } = await playCluster(seed, { scenario });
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

  it("their planted bugs fit the sources", needs("read"), async () => {
    for (const patch of objectBugs.flatMap(({ patches }) => patches)) {
      const source = await readFile(
        new URL(`../../${patch.file}`, import.meta.url),
        "utf8",
      );
      assertNotEquals(patched(source, patch), source);
    }
  });
});
