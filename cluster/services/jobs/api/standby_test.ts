// @ts-nocheck: test code
import { assert, assertEquals, assertNotEquals } from "@std/assert";
import { describe, it } from "node:test";
import { internalsOf } from "../../../member/internals.ts";
import { Cluster, memory } from "../../../../mod.ts";
import { exclusive, once } from "../mod.ts";

async function members(count) {
  const coordination = memory();
  const all = [];
  while (all.length < count) all.push(await Cluster.join({ coordination, partitions: 2 }));
  await coordination.advance(5_000);
  return { coordination, all };
}

describe("a member whose application drains", () => {
  for (const count of [1, 3]) {
    it(`starts no more jobs, and still takes locks and changes settings (of ${count})`, async () => {
      const { coordination, all } = await members(count);
      let ranOn = [];
      for (const one of all) once(one, "job", "* * * * * *", () => void ranOn.push(one));
      await coordination.advance(3_000);
      const draining = ranOn.at(-1);
      await internalsOf(draining, "test").standBy();
      await coordination.advance(1_000);
      ranOn = [];
      await coordination.advance(10_000);
      assert(!ranOn.includes(draining));
      assertEquals(ranOn.length, count === 1 ? 0 : 10);
      if (count > 1) assertNotEquals(draining.leader("job").name, draining.self.name);
      assertEquals(
        await exclusive(draining, "lock", () => draining.setting("s").update(() => 1)),
        1,
      );
      await Promise.all(all.map((one) => one.close()));
    });
  }
});
