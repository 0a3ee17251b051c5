// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { coverageOf, runClusters } from "./campaign.ts";
import { runCluster } from "./run.ts";

async function logged(seed: number) {
  const lines: string[] = [];
  const { violation } = await runCluster(seed, {
    log: (atMs, text) => void lines.push(`${atMs} ${text}`),
    faultsMs: 3_000,
  });
  assertEquals(violation, undefined, `seed ${seed}`);
  return lines;
}

describe("runCluster()", () => {
  it("is deterministic for a seed", { timeout: 300_000 }, async () => {
    assertEquals(await logged(7), await logged(7));
  });

  it("reports a livelock, in which virtual time stands still", async () => {
    const workloads = ({ time }) => {
      const spin = () => time.defer(spin);
      return [{ run: spin }];
    };
    const { violation } = await runCluster(1, { scenario: { workloads } });
    assertEquals(violation, "Virtual time cannot advance: work keeps deferring more work");
  });
});

describe("runClusters()", () => {
  it("prints the command that replays a failed seed", async () => {
    const lines: string[] = [];
    const { seeds, broken, counts } = await runClusters({
      from: 4,
      count: 3,
      run: (seed) =>
        Promise.resolve({
          seed,
          violation: seed === 5 ? "two lead" : undefined,
          tookMs: 1_000,
          counts: { kills: 2 },
        }),
      log: (line) => void lines.push(line),
    });
    assertEquals([seeds, broken], [3, [{ seed: 5, violation: "two lead" }]]);
    assertEquals(counts, { kills: [6, 3] });
    assertEquals(lines, [
      "FAIL seed=5 at 1000 ms: two lead",
      "  replay: deno task sim:cluster --seed 5",
    ]);
  });
});

describe("coverageOf()", () => {
  const coverage = (checked, seeds, scenario = {}) =>
    coverageOf(
      { seeds, broken: [], tookMs: 0, counts: { operations: [200, 1], checked: [checked, 1] } },
      scenario,
    );

  it("fails a campaign of 100 seeds that checks less than 95 %, and warns in a shorter one", () => {
    const below = "checked 189 of 200 operations (94.5 %), BELOW the target of 95 %";
    assertEquals(coverage(190, 100), {
      text: "checked 190 of 200 operations (95.0 %)",
      isTooLow: false,
    });
    assertEquals(coverage(189, 100), { text: `FAIL ${below}`, isTooLow: true });
    assertEquals(coverage(189, 99), { text: below, isTooLow: false });
  });

  it("uses a scenario's own target, and gives its reason", () => {
    const scenario = { checkedTarget: { percent: 80, reason: "clocks are wrong" } };
    assertEquals(coverage(160, 100, scenario), {
      text: "checked 160 of 200 operations (80.0 %)\n  the target is 80 %, as clocks are wrong",
      isTooLow: false,
    });
    assertEquals(coverage(159, 100, scenario).isTooLow, true);
  });
});
