import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { assertEquals, assertStringIncludes } from "@std/assert";
import { needs } from "../../tests/_needs.ts";
import { Holder, type Sight, sights } from "./_harness_holders.ts";

async function withHolders(work: (start: (sight: Sight) => Holder) => Promise<void>) {
  const directory = await mkdtemp(`${tmpdir()}/held-`);
  const holders: Holder[] = [];
  try {
    await work((sight) => {
      holders.push(new Holder(directory, sight));
      return holders.at(-1)!;
    });
  } finally {
    await Promise.all(holders.map((holder) => holder.end()));
    for (const holder of holders) holder.stdin.destroy(); // ends a child that outlived it
    await rm(directory, { recursive: true });
  }
}

describe("a log's directory", needs("read", "write", "run", "sys", "env"), () => {
  for (const [name, sight] of sights) {
    it(`is kept from a second process while the first lives, and is free once it was killed: one ${name}`, () =>
      withHolders(async (start) => {
        for (let life = 1; life <= 2; life++) {
          const owner = start(sight);
          assertEquals(await owner.answer, "open", `life ${life}`);
          assertStringIncludes(await start(sight).answer, "DirectoryLockedError");
          await owner.end();
        }
      }));
  }

  it("goes to one of four processes that begin at once, after one that was killed", () =>
    withHolders(async (start) => {
      const before = start({});
      assertEquals(await before.answer, "open");
      await before.end();
      const all = [...sights.values(), {}, {}, {}].slice(0, 4).map(start);
      const answers = await Promise.all(all.map(({ answer }) => answer));
      assertEquals(answers.filter((answer) => answer === "open").length, 1, answers.join("\n"));
    }));
});
