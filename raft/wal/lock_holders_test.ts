// @ts-nocheck: test code
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { assertEquals, assertStringIncludes } from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { Holder, type Isolation, isolations } from "./_harness_holders.ts";

async function withHolders(work: (start: (isolation: Isolation) => Holder) => Promise<void>) {
  const directory = await mkdtemp(`${tmpdir()}/held-`);
  const holders: Holder[] = [];
  try {
    await work((isolation) => {
      holders.push(new Holder(directory, isolation));
      return holders.at(-1)!;
    });
  } finally {
    await Promise.all(holders.map((holder) => holder.end()));
    for (const holder of holders) holder.stdin.destroy(); // stops an orphaned child
    await rm(directory, { recursive: true });
  }
}

describe("a log's directory", needs("read", "write", "run", "sys", "env"), () => {
  for (const [name, isolation] of isolations) {
    it(`stays locked until its owner is killed, ${name}`, () =>
      withHolders(async (start) => {
        for (let round = 1; round <= 2; round++) {
          const owner = start(isolation);
          assertEquals(await owner.openResult, "open", `round ${round}`);
          assertStringIncludes(await start(isolation).openResult, "DirectoryLockedError");
          await owner.end();
        }
      }));
  }

  it("is locked by exactly one of four racing processes after its owner is killed", () =>
    withHolders(async (start) => {
      const before = start({});
      assertEquals(await before.openResult, "open");
      await before.end();
      const all = [...isolations.values(), {}, {}, {}].slice(0, 4).map(start);
      const results = await Promise.all(all.map(({ openResult }) => openResult));
      assertEquals(
        results.filter((openResult) => openResult === "open").length,
        1,
        results.join("\n"),
      );
    }));
});
