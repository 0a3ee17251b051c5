import { describe, it } from "node:test";
import { assertEquals } from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { playCluster } from "./play.ts";
import { scenarioNamed } from "./scenario.ts";

const found = [
  ["store", 10159, "a member that returns while the Raft group lets it go is taken in again"],
  ["store", 10188, "a copy of data that was lost since is made anew"],
] as const;

describe("what campaigns found", needs("read"), () => {
  for (const [name, seed, holds] of found) {
    it(holds, async () => {
      const { violation } = await playCluster(seed, { scenario: await scenarioNamed(name) });
      assertEquals(violation, undefined, `deno task sim:cluster --scenario ${name} --seed ${seed}`);
    });
  }
});
