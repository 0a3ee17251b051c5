// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import type { Cluster } from "../../../mod.ts";
import { elapse, Members, SLOW } from "./_harness.ts";
import { once } from "../mod.ts";

/** Three members, and what declares a job each second on one of them. */
async function ticking(workMs = 0) {
  const members = await Members.of("abc", 1);
  const dues: number[] = [];
  const declare = (cluster: Cluster, cron = "* * * * * *") =>
    once(cluster, "tick", cron, ({ due }) => (dues.push(+due), elapse(cluster, workMs)));
  const gaps = () => [...new Set(dues.slice(1).map((due, i) => due - dues[i]!))];
  return { members, dues, declare, gaps };
}

describe("once() when runs are delayed", () => {
  for (const [at, who] of [[0, "the leader"], [1, "a follower"]] as const) {
    it(`omits no run when ${who} dies between two runs`, SLOW, async () => {
      const { members, dues, declare, gaps } = await ticking();
      members.all.forEach((cluster) => declare(cluster));
      await members.until(() => dues.length === 2);
      await members.world.advance(900);
      members.crash(members.around("tick")[at]);
      await members.until(() => dues.length >= 10);
      assertEquals(gaps(), [1_000]);
    });
  }

  it("a slow job that was delayed skips as many as one on time", SLOW, async () => {
    const { members, dues, declare, gaps } = await ticking(1_200);
    const [leader, other] = members.around("tick");
    const job = declare(leader);
    await members.until(() => dues.length === 2);
    await members.world.advance(1_900);
    members.crash(other);
    await members.until(() => dues.length === 10);
    assertEquals(gaps(), [2_000]);
    const { missed, skipped } = await members.finish(job.stats());
    assertEquals([missed, skipped], [0, 9]);
  });

  it("makes up only for the latest after more than two leases", SLOW, async () => {
    const { members, dues, declare, gaps } = await ticking();
    const [leader, worker] = members.around("tick");
    declare(worker);
    await members.until(() => dues.length === 2);
    await members.finish(Promise.all([worker.close(), elapse(leader, 8_500)]));
    const job = declare(leader);
    await members.until(() => dues.length >= 5);
    assertEquals(gaps(), [1_000, 8_000]);
    assertEquals((await members.finish(job.stats())).missed, 7);
  });

  it("a new schedule starts without a burst or missed runs", SLOW, async () => {
    const { members, dues, declare } = await ticking();
    const [leader] = members.around("tick");
    const job = declare(leader, "0 12 * * *");
    await members.world.advance(8_000);
    job[Symbol.dispose]();
    declare(leader);
    await members.world.advance(500);
    assert(dues.length <= 2, `${dues}`);
    assertEquals((await members.finish(job.stats())).missed, 0);
  });

  it("a closing member declines a run whose start is still being stored", SLOW, async () => {
    const { members, dues, declare, gaps } = await ticking();
    const [leader, ...others] = members.around("tick");
    const worker = await members.join("d", 1);
    await members.world.advance(10_000);
    declare(worker);
    await members.until(() => dues.length === 2);
    await members.world.advance(900);
    const slow = others.find(({ self: { name } }) => name !== "a")!; // not the controller
    members.world.pause(slow.self.name, 550);
    await members.world.advance(150);
    await members.finish(worker.close());
    declare(leader);
    await members.until(() => dues.length >= 5);
    assertEquals(gaps(), [1_000]);
  });
});
