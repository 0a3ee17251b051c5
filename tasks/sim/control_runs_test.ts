// @ts-nocheck: test code
import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { temporaryDirectory } from "../../tests/released/fixtures.ts";
import { cachingPasses } from "./control_runs.ts";

describe("the control runs of planted bugs", needs("read", "write", "env"), () => {
  it("repeat a seed unless it has passed on the same sources", async () => {
    using dir = temporaryDirectory();
    const ran = [];
    const run = (seed) => (ran.push(seed), { seed, violation: seed === 2 ? "lost" : undefined });
    for (const [digest, expected] of [["a", [1, 2]], ["a", [2]], ["b", [1, 2]]]) {
      const control = cachingPasses(run, dir.path, digest);
      const results = [await control(1), await control(2)];
      assertEquals(results.map(({ violation }) => violation), [undefined, "lost"]);
      assertEquals(ran.splice(0), expected);
    }
  });
});
