// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { describeCoverage, runClusters } from "./campaign.ts";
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

describe("describeCoverage()", () => {
  it("reports the fraction of checked operations and warns below 95 %", () => {
    const line = (checked: number) =>
      describeCoverage({
        seeds: 1,
        broken: [],
        tookMs: 0,
        counts: { operations: [200, 1], checked: [checked, 1] },
      });
    assertEquals(line(190), "checked 190 of 200 operations (95.0 %)");
    assertEquals(line(189), "checked 189 of 200 operations (94.5 %), BELOW the target of 95 %");
  });
});
