// @ts-nocheck: test code
import { assert, assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { describe, it } from "node:test";
import { internalsOf } from "../member/internals.ts";
import { addrOf, Machines } from "./_harness.ts";

describe("a majority", () => {
  for (const [where, on] of [["in place", "bc"], ["elsewhere", "xy"]] as const) {
    it(`that restarts ${where} with earlier clocks is seen to be lost`, async () => {
      const machines = await Machines.with("abc", { seeds: [addrOf("a")] });
      machines.split("a"); // no closed port proves anything
      await machines.advance(3_000);
      machines.kill("bc");
      machines.start("b", { on: on[0]! }).sim.setWall(-60_000);
      machines.start("c", { on: on[1]! }).sim.setWall(-60_000);
      await machines.advance(100);
      machines.split(`a${on}`);
      await machines.advance(15_000);
      machines.assertOneCluster("abc");
    });
  }

  it("that two survivors replace gives clusters with different ids", async () => {
    const machines = await Machines.with("abcde", { disk: true });
    machines.kill("cde");
    machines.split("a");
    await machines.advance(3_000);
    const ids: unknown[] = [];
    for (const name of "ab") {
      machines.kill(name);
      const info = (line: string, fields?: Record<string, unknown>) =>
        line === "bootstrapped a cluster" && ids.push(fields!.cluster);
      const one = machines.start(name, { logger: { debug() {}, info, warn() {}, error() {} } });
      await machines.advance(100);
      await Promise.all([one.strategy.recover(), machines.advance(1_000)]);
    }
    assertEquals(ids.length, 2);
    assertNotEquals(ids[0], ids[1]);
  });

  it("is not lost by remove() of a member that has just come back", async () => {
    const machines = await Machines.with("abc", { disk: true });
    machines.split("b");
    await machines.advance(4_000);
    machines.kill("c");
    const removed = machines.of("a").cluster.remove("b").then(() => "removed", String);
    await machines.advance(50);
    machines.split();
    await machines.advance(10_000);
    machines.assertOneCluster("ab");
    assertStringIncludes(await removed, "as it is live");
  });

  it("is not lost by a voter that leaves while the only other member closes", async () => {
    const machines = await Machines.with("abc", { disk: true });
    machines.kill("c");
    await machines.advance(6_000);
    await Promise.all([machines.of("a").cluster.remove("c"), machines.advance(1_000)]);
    const drained = Promise.withResolvers<void>(); // keeps a deciding until b has ended
    const { cluster } = machines.of("a");
    internalsOf(cluster, "test").onStart(({ drains }) => drains.add(() => drained.promise));
    const left = machines.of("b").cluster.leave().then(drained.resolve);
    const sinceMs = machines.time.nowMs;
    await machines.time.during(Promise.all([left, cluster.close()]));
    assert(machines.time.nowMs - sinceMs < 3_000, "the last one waited for a majority");
    machines.kill("ab");
    for (const name of "ab") machines.start(name);
    await machines.advance(15_000);
    machines.assertOneCluster("ab");
  });

  it("is two of three after two of five members were evicted", async () => {
    const machines = await Machines.with("abcde", { disk: true, evictAfterMs: 10_000 });
    machines.kill("de");
    await machines.advance(20_000);
    machines.assertOneCluster("abc");
    machines.kill("a");
    await machines.advance(8_000);
    machines.assertOneCluster("bc");
  });
});
