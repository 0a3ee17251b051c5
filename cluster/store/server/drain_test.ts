// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { clusterOf, range } from "../_harness.ts";

describe("a drain without persistence", () => {
  it("keeps the data if the other replica has just crashed", async () => {
    const { world, join } = await clusterOf("");
    await join("witness", { weight: 0 });
    const b = await join("b");
    await join("a");
    await world.advance(5_000);
    await Promise.all(range(30).map((i) => b.store("s").set(`${i}`, i)));
    world.crash("a");
    const drained = b.drain("b");
    const a = await join("a");
    await drained;
    await world.advance(10_000);
    assertEquals((await Array.fromAsync(a.store("s").entries())).length, 30);
  });
});
