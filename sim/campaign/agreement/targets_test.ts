// @ts-nocheck: test code
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { assert } from "@std/assert";
import { swim } from "../../../gossip/swim/swim.ts";
import { needs } from "../../../tests/_needs.ts";
import { agreementBugs } from "../../planted/agreement.ts";
import { patched } from "../../planted/patch.ts";
import { MEASURES } from "./targets.ts";

describe("nine SWIM nodes", () => {
  for (const [preset, trials] of [["ckit", 100], ["fast", 20]]) {
    for (const [name, measure] of MEASURES) {
      it(`meet the target of '${name}' with the preset ${preset}`, () => {
        const { isMet, text } = measure({ swim, preset, nodes: 9, seed: 1, trials });
        const flags = `--nodes 9 --preset ${preset} --only ${name} --trials ${trials} --seed 1`;
        assert(isMet, `${text}: deno task sim:agreement ${flags}`);
      });
    }
  }
});

describe("the planted bugs of agreement", () => {
  it("apply to the sources, and name a measurement", needs("read"), () => {
    for (const { name, patches, caughtBy } of agreementBugs) {
      assert(MEASURES.has(caughtBy[0]), name);
      for (const patch of patches) {
        patched(
          readFileSync(new URL(`../../../gossip/${patch.file}`, import.meta.url), "utf8"),
          patch,
        );
      }
    }
  });
});
