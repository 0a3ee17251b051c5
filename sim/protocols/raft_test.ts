// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { describePlan, type Plan } from "../campaign/plan.ts";
import { runAnyPlan } from "../campaign/run.ts";
import regression from "../testdata/regression_raft.json" with { type: "json" };
import { raft } from "./raft.ts";

describe("raft in the simulator", () => {
  for (const { name, fixed, plan } of regression) {
    it(`passes the regression case: ${name}`, {
      skip: fixed ? false : "open",
      timeout: 120_000,
    }, () => {
      const { violation } = runAnyPlan(raft, plan as unknown as Plan);
      assertEquals(violation, undefined, describePlan(plan as unknown as Plan));
    });
  }
});
