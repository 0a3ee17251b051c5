// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Cluster, memory } from "../../../mod.ts";

describe("memory()", () => {
  it("runs while fake timers have replaced the globals", { timeout: 30_000 }, async () => {
    const run = async () => {
      const coordination = memory();
      await using a = await Cluster.join({ coordination, partitions: 2 });
      await using b = await Cluster.join({ coordination });
      await a.store("visits").increment("all");
      return await b.store("visits").get("all");
    };
    await run(); // a runtime may need timers to load modules
    const { setTimeout, setImmediate, setInterval, queueMicrotask } = globalThis;
    const real = { setTimeout, setImmediate, setInterval, queueMicrotask };
    for (const name of Object.keys(real)) globalThis[name] = () => 0;
    try {
      assertEquals(await run(), 1);
    } finally {
      Object.assign(globalThis, real);
    }
  });
});
