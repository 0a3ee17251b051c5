// @ts-nocheck: test code
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { readFile } from "node:fs/promises";
import { describe, it } from "node:test";
import { needs } from "../../../tests/_needs.ts";
import { patched } from "../../planted/patch.ts";
import { runCluster } from "../run.ts";
import { scenario } from "./lasting.ts";

describe("lasting partial failures", () => {
  it("do not stop progress", { timeout: 300_000 }, async () => {
    const { violation, counts } = await runCluster(2, { scenario });
    assertEquals(violation, undefined, "deno task sim:cluster --scenario lasting --seed 2");
    assert(counts["progress"]! > 0);
  });

  it(
    "include stalls that a member with a slow clock can detect",
    { timeout: 300_000 },
    async () => {
      const { violation } = await runCluster(100146, { scenario });
      assertEquals(violation, undefined, "deno task sim:cluster --scenario lasting --seed 100146");
    },
  );

  it("have planted bugs that apply to the sources", needs("read"), async () => {
    for (const patch of scenario.bugs!.flatMap(({ patches }) => patches)) {
      const source = await readFile(new URL(`../../../${patch.file}`, import.meta.url), "utf8");
      assertNotEquals(patched(source, patch), source);
    }
  });
});
