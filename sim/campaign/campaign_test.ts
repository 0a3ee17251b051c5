// @ts-nocheck: test code
import { assert, assertEquals, assertNotEquals, assertThrows } from "@std/assert";
import { readFile } from "node:fs/promises";
import { describe, it } from "node:test";
import { needs } from "../../tests/_needs.ts";
import { campaign, drawn, EXIT, type Failure, mergeCampaigns } from "./campaign.ts";
import { describePlan, type Plan } from "./plan.ts";
import { runAnyPlan, runPlan } from "./run.ts";
import { swimBugs } from "../planted/swim.ts";
import { plant } from "../planted/load.ts";
import { patched } from "../planted/patch.ts";
import { searchForBug } from "../planted/search.ts";
import { swim } from "../protocols/swim.ts";
import { reduced } from "./shrink.ts";
import { draw } from "./swarm.ts";
import regression from "../testdata/regression_swim.json" with { type: "json" };

describe("draw()", () => {
  it("generates plans deterministically and covers every fault", () => {
    assertEquals(draw(swim, { seed: 5 }), draw(swim, { seed: 5 }));
    const drawnFaults = new Set<string>();
    for (let seed = 0; seed < 300; seed++) {
      const { actions, nodes, quietAtMs } = draw(swim, { seed });
      assert(nodes >= 3 && nodes <= 1000);
      assert(actions.every(({ atMs }) => atMs >= 5000 && atMs < quietAtMs));
      for (const { fault } of actions) drawnFaults.add(fault);
    }
    assertEquals(drawnFaults.size, swim.faults.length);
  });
});

describe("runPlan()", () => {
  it("gives the same outcome for the same plan", { timeout: 300_000 }, () => {
    const plan = draw(swim, { seed: 12 });
    const [first, second] = [runPlan(swim, plan), runPlan(swim, plan)];
    assertEquals([first.traceHash, first.step], [second.traceHash, second.step]);
  });

  it("gives the same trace with and without watchers", { timeout: 300_000 }, () => {
    const plan = draw(swim, { seed: 13 });
    assertEquals(runPlan(swim, plan).traceHash, runPlan(swim, plan, { checked: false }).traceHash);
  });
});

describe("campaign()", () => {
  it("holds every invariant for 30 seeds", { timeout: 300_000 }, () => {
    const lines: string[] = [];
    const result = campaign({
      protocol: swim,
      plans: drawn(swim, { from: 1, count: 30, maxNodes: 40 }),
      log: (line) => void lines.push(line),
      twiceEvery: 0,
    });
    assertEquals([result.exitCode, lines, result.seeds], [EXIT.ok, [], 30]);
    assert(result.situations.size >= 15, `${[...result.situations.keys()]}`);
  });

  for (const { name, fixed, plan } of regression) {
    it(`passes the regression case: ${name}`, {
      skip: fixed ? false : "open",
      timeout: 300_000,
    }, () => {
      const { violation } = runPlan(swim, plan as unknown as Plan);
      assertEquals(violation, undefined, describePlan(plan as unknown as Plan));
    });
  }
});

describe("mergeCampaigns()", () => {
  it("merges two halves into the result of the whole campaign", { timeout: 300_000 }, () => {
    const plans = (from: number, count: number) => drawn(swim, { from, count, nodes: 3 });
    const options = { protocol: swim, twiceEvery: 0 };
    const whole = campaign({ ...options, plans: plans(1, 4) });
    const halves = [plans(1, 2), plans(3, 2)].map((half) => campaign({ ...options, plans: half }));
    assertEquals(mergeCampaigns(swim, halves), whole);
  });

  it("exits with the most severe failure, and requires coverage from 300 seeds", () => {
    const ok = campaign({ protocol: swim, plans: [] });
    const failed = (kind: Failure["kind"]) => ({
      ...ok,
      failures: [{ seed: 1, kind, invariant: "x", step: 1, detail: "", reduction: undefined }],
    });
    assertEquals(mergeCampaigns(swim, [ok, { ...ok, seeds: 299 }]).exitCode, EXIT.ok);
    assertEquals(mergeCampaigns(swim, [ok, { ...ok, seeds: 300 }]).exitCode, EXIT.situations);
    assertEquals(mergeCampaigns(swim, [failed("liveness"), ok]).exitCode, EXIT.liveness);
    assertEquals(
      mergeCampaigns(swim, [failed("liveness"), failed("safety")]).exitCode,
      EXIT.safety,
    );
  });
});

describe("patched()", () => {
  const patch = { file: "f.ts", search: "abc", replace: "x" };

  it("replaces a unique match", () => assertEquals(patched("1abc2", patch), "1x2"));

  it("rejects a missing or ambiguous match", () => {
    assertThrows(() => patched("1ab2", patch), RangeError, "f.ts");
    assertThrows(() => patched("abcabc", patch), RangeError);
  });
});

const QUICK = ["suspicion-never-refuted", "label-unchecked", "incarnation-raised-by-others"];

describe("planted bugs", needs("read", "write"), () => {
  it("apply to the source and have unique names", async () => {
    const root = new URL("../../gossip/", import.meta.url);
    for (const { patches, caughtBy } of swimBugs) {
      assert(patches.length > 0 && caughtBy.length > 0);
      for (const patch of patches) {
        const source = await readFile(new URL(patch.file, root), "utf8");
        assertNotEquals(patched(source, patch), source);
      }
    }
    assertEquals(new Set(swimBugs.map(({ name }) => name)).size, swimBugs.length);
    assert(swimBugs.length >= 15);
  });

  it("are not caught by a seed that also fails without them", { timeout: 300_000 }, async () => {
    const bug = swimBugs.find(({ name }) => name === QUICK[0]);
    const buggy = await plant(swim, bug);
    const search = (shipped) => searchForBug(buggy, bug, { shipped, from: 1, rounds: 1 });
    assert(search(swim).caught);
    assertThrows(() => search(buggy), Error, "also fails without the planted bug");
  });

  // `deno task sim:ci --full` covers all planted bugs.
  for (const bug of swimBugs.filter(({ name }) => QUICK.includes(name))) {
    it(`${bug.name} is caught, shrunk and replayed`, { timeout: 300_000 }, async () => {
      const buggy = await plant(swim, bug);
      const lines: string[] = [];
      const { failures, exitCode } = campaign({
        protocol: buggy,
        plans: drawn(swim, { from: 1, count: 60, maxNodes: 40 }),
        stopAtFailure: true,
        maxShrinkRuns: 8,
        log: (line) => void lines.push(line),
      });
      const [failure] = failures as readonly [Failure];
      assert(bug.caughtBy.includes(failure.invariant), failure.invariant);
      assertEquals(exitCode, failure.kind === "safety" ? EXIT.safety : EXIT.liveness);
      assert(/^FAIL seed=\d+ step=\d+ invariant=/.test(lines[0]!), lines[0]);
      const again = runAnyPlan(
        buggy,
        reduced(draw(swim, { seed: failure.seed, maxNodes: 40 }), failure.reduction!),
      );
      assertEquals(again.violation?.invariant, failure.invariant);
    });
  }
});
