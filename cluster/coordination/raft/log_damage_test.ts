// @ts-nocheck: test code
import { assert, assertEquals, assertRejects } from "@std/assert";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { describe, it } from "node:test";
import { Cluster, raft } from "../../mod.ts";
import { needs } from "../../../tests/_needs.ts";
import { withDisks } from "../../store/wal/_harness.ts";
import { faultOfEnd } from "./log_damage.ts";

describe("a Raft log that ends before state.json", () => {
  const judge = (lastIndex, voters, memberCount) =>
    faultOfEnd(
      { id: "a", lastIndex, config: { voters } },
      { index: 9, memberCount, storesIndex: 5 },
    )?.isUsable;

  it("is usable unless it is empty, or would elect itself beside other members", () => {
    assertEquals(
      [judge(9, ["a"], 3), judge(8, ["a"], 3), judge(8, ["a"], 1), judge(0, [], 1)],
      [undefined, false, true, false],
    );
    assertEquals([judge(8, ["a", "b", "c"], 3), judge(8, ["b"], 2)], [true, true]);
  });

  it("is not usable if a lone member would start without a store that it had", () => {
    assertEquals([judge(4, ["a"], 1), judge(5, ["a"], 1), judge(4, ["b"], 2)], [false, true, true]);
  });

  it("is used under the same identity if the others need its vote", async () => {
    const { world, disks, join } = withDisks();
    const [a] = await Promise.all([..."abc"].map((name) => join(name)));
    await world.advance(5_000);
    await a.store("s").set("key", 1);
    for (const name of "abc") world.crash(name);
    const { cluster, incarnation } = await disks.get("a").open();
    disks.get("a").lastDump = () => Promise.resolve({ cluster, index: 1e6, memberCount: 3 });
    const [again] = await Promise.all([..."ab"].map((name) => join(name)));
    assertEquals(await again.store("s").get("key"), 1);
    assertEquals((await disks.get("a").open()).incarnation, incarnation);
  });
});

describe("a lone member's damaged Raft log", needs("net", "read", "write", "env", "sys"), () => {
  it("fails the start, which names the file and changes nothing", async () => {
    const dir = await mkdtemp(`${tmpdir()}/raft-damage-`);
    const options = { name: "a", listen: "127.0.0.1:0", partitions: 2, logger: false };
    const join = () =>
      Cluster.join({
        ...options,
        closeOnSignals: false,
        coordination: raft({ dir, leaseMs: 500 }),
      });
    try {
      const first = await join();
      await first.store("s").set("key", 1);
      await first.close();
      await (await join()).close();
      const name = (await readdir(`${dir}/log-1`)).find((name) => /^wal-.*\.log$/.test(name));
      const path = `${dir}/log-1/${name}`, intact = await readFile(path);
      await writeFile(path, Uint8Array.from(intact).fill(0xaa, 0, 16));
      await assertRejects(join, Error, path);
      assert(!(await readdir(dir)).includes("aside"));
      await writeFile(path, Uint8Array.from(intact).fill(0, 900));
      await assertRejects(join, Error, "ends at entry");
      await writeFile(path, intact);
      await using again = await join();
      assertEquals(await again.store("s").get("key"), 1);
    } finally {
      await rm(dir, { recursive: true });
    }
  });
});
