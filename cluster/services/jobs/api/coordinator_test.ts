// @ts-nocheck: test code
import { assertEquals, assertRejects } from "@std/assert";
import { describe, it } from "node:test";
import { engineInternalsOf } from "../../../member/internals.ts";
import { Cluster } from "../../../mod.ts";
import { needs } from "../../../../tests/_needs.ts";
import { Members, SLOW } from "./_harness.ts";
import { coordinator } from "../mod.ts";

describe("coordinator()", () => {
  it("node-cron on three members: one run each time", {
    ...SLOW,
    ...needs("net", "read", "env", "sys"),
  }, async () => {
    const { schedule } = await import("node-cron");
    const join = (name: string, ...seeds: string[]) =>
      Cluster.join({ name, seeds, listen: "127.0.0.1:0", partitions: 3 });
    await using a = await join("a");
    await using b = await join("b", a.self.addr);
    await using c = await join("c", a.self.addr);
    // The leader has made no call of its own yet.
    assertEquals(await coordinator(b.isLeader("x") ? c : b).shouldRun("x", 30_000), true);
    const outcomes = new Map<number, string[]>();
    const twice = Promise.withResolvers<string[][]>();
    const note = (date: Date, what: string) => {
      outcomes.set(+date, [...outcomes.get(+date) ?? [], what].sort());
      const whole = [...outcomes.values()].filter(({ length }) => length === 3);
      if (whole.length === 2) twice.resolve(whole);
    };
    const tasks = [a, b, c].map((cluster) => {
      const options = { name: "mail", distributed: true, runCoordinator: coordinator(cluster) };
      const task = schedule("* * * * * *", ({ date }) => note(date, "ran"), options);
      task.on("execution:skipped", ({ date, reason }) => note(date, reason!));
      return task;
    });
    const times = await twice.promise;
    for (const task of tasks) await task.destroy();
    for (const time of times) assertEquals(time, ["not-elected", "not-elected", "ran"]);
  });

  it("a claim outlives its leader, and is deleted when its time is over", SLOW, async () => {
    const members = await Members.of("abc", 1);
    const [leader, other] = members.around("x");
    const claim = (cluster: Cluster, ttlMs = 20_000) =>
      members.finish(coordinator(cluster).shouldRun("x", ttlMs));
    assertEquals(await claim(leader), true);
    members.crash(leader);
    assertEquals(await claim(other), false);
    await members.world.advance(35_000);
    assertEquals(
      engineInternalsOf(other, "test").running("test").data.replica(0)!.entries.keys(),
      [],
    );
    assertEquals(await claim(other), true);
    await assertRejects(() => claim(other, NaN), RangeError, "'ttlMs'");
  });
});
