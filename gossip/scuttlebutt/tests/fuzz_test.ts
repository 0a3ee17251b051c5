// @ts-nocheck: test code
import { assert } from "@std/assert";
import { describe, it } from "node:test";
import { fuzzInput } from "../../swim/wire/_harness_fuzz.ts";
import { fuzzTargets } from "./_harness_fuzz.ts";
import { seeded } from "../../../kit/pure/_harness_seeded.ts";

const INPUTS = 2000;

/** Extends Bun's 5 s default timeout for slow tests. */
const LONG = { timeout: 120_000 };

describe("fuzz", () => {
  for (const target of fuzzTargets) {
    it(`${target.name} keeps its invariants for arbitrary input`, LONG, () => {
      const random = seeded(20_261_121);
      const inputs = Math.ceil(INPUTS / target.weight);
      let accepted = 0;
      for (const seed of target.seeds) if (target.run(seed, random)) accepted++;
      for (let i = 0; i < inputs; i++) {
        if (target.run(fuzzInput(target.seeds, random), random)) accepted++;
      }
      // Useful inputs must include both accepted and rejected ones.
      assert(accepted > 0 && accepted < inputs + target.seeds.length, `${accepted}`);
    });
  }
});
