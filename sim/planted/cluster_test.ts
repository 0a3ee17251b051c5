// @ts-nocheck: test code
import { assert, assertEquals, assertNotEquals, assertRejects } from "@std/assert";
import { readdir, readFile } from "node:fs/promises";
import module from "node:module";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { runCluster } from "../cluster/run.ts";
import { scenarioNamed } from "../cluster/scenario.ts";
import { clusterBugs } from "./cluster.ts";
import { plantInCluster } from "./load.ts";
import { patched } from "./patch.ts";

function assertParses(source, name) {
  try {
    if (globalThis.Bun) new Bun.Transpiler({ loader: "ts" }).transformSync(source);
    else module.stripTypeScriptTypes(source);
  } catch (cause) {
    throw new SyntaxError(`the patches of ${name} break the syntax`, { cause });
  }
}

describe("planted bugs of clusters", needs("read", "write"), () => {
  it("apply to the source and have unique names in every scenario", async () => {
    const root = new URL("../../", import.meta.url);
    for (const file of await readdir(new URL("sim/cluster/scenarios/", root))) {
      if (file.endsWith("_test.ts")) continue;
      const { bugs = [] } = await scenarioNamed(file.replace(".ts", ""));
      assert(bugs.length > 0, file);
      for (const { name, patches } of bugs) {
        const sources = new Map();
        for (const patch of patches) {
          const source = sources.get(patch.file) ??
            await readFile(new URL(patch.file, root), "utf8");
          sources.set(patch.file, patched(source, patch));
          assertNotEquals(sources.get(patch.file), source);
        }
        for (const source of sources.values()) assertParses(source, name);
      }
      assertEquals(new Set(bugs.map(({ name }) => name)).size, bugs.length);
    }
  });

  // `deno task sim:cluster --planted` covers all planted bugs.
  it("are detected when a leader overruns its lease, but only by a seed that passes otherwise", {
    timeout: 300_000,
  }, async () => {
    let runShipped = runCluster;
    const run = await plantInCluster(
      clusterBugs.find(({ name }) => name === "release-while-leading")!,
      undefined,
      (seed, options) => runShipped(seed, options),
    );
    const violations: (string | undefined)[] = [];
    for (let seed = 1; seed <= 5 && violations.at(-1) === undefined; seed++) {
      violations.push((await run(seed)).violation);
    }
    assert(violations.at(-1)?.includes("still acts as leader"), `${violations}`);
    runShipped = () => Promise.resolve({ violation: "a write is lost" });
    await assertRejects(
      () => run(violations.length),
      Error,
      "also fails without the planted bug: a write is lost",
    );
  });
});
