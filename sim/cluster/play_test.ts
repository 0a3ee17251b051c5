import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { describeCoverage, playClusters } from "./campaign.ts";
import { playCluster } from "./play.ts";

async function logged(seed: number) {
  const lines: string[] = [];
  const { violation } = await playCluster(seed, {
    log: (atMs, text) => void lines.push(`${atMs} ${text}`),
    faultsMs: 3_000,
  });
  assertEquals(violation, undefined, `seed ${seed}`);
  return lines;
}

describe("playCluster()", () => {
  it("is deterministic for a seed", { timeout: 300_000 }, async () => {
    assertEquals(await logged(7), await logged(7));
  });

  it("reports a livelock, in which virtual time stands still", async () => {
    const workloads = ({ time }) => {
      const spin = () => time.defer(spin);
      return [{ run: spin }];
    };
    const { violation } = await playCluster(1, { scenario: { workloads } });
    assertEquals(violation, "Virtual time cannot advance: work keeps deferring more work");
  });
});

describe("playClusters()", () => {
  it("prints the command that replays a failed seed", async () => {
    const said: string[] = [];
    const { seeds, broken, counts } = await playClusters({
      from: 4,
      count: 3,
      play: (seed) =>
        Promise.resolve({
          seed,
          violation: seed === 5 ? "two lead" : undefined,
          tookMs: 1_000,
          counts: { kills: 2 },
        }),
      say: (line) => void said.push(line),
    });
    assertEquals([seeds, broken], [3, [{ seed: 5, violation: "two lead" }]]);
    assertEquals(counts, { kills: [6, 3] });
    assertEquals(said, [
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
