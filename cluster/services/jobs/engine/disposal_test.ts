// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { setImmediate } from "node:timers/promises";
import { collectGarbage } from "../../../../tests/support/garbage.ts";
import { clusterOf, range } from "../../../store/_harness.ts";
import { runtimeOf } from "../../../store/wal/_harness.ts";
import { elect, once } from "../mod.ts";
import { REQUEST } from "./codec.ts";
import { jobServiceOf } from "./job_service.ts";

const KINDS = {
  singleton: elect,
  job: (cluster, name, work) => once(cluster, name, "* * * * * *", work),
};

/** One partition. The worker records its offers, and loses their replies while `isMute` is set. */
async function setUp(options) {
  const { world, members } = await clusterOf("ab", { partitions: 1, ...options });
  const [leader, worker] = members[0].isLeader(0) ? members : members.toReversed();
  const service = jobServiceOf(runtimeOf(worker));
  const env = { world, leader, worker, offers: [], handle: service.handle.bind(service) };
  service.handle = async (message) => {
    const isOffer = message.type === "offer";
    if (isOffer) env.offers.push(message);
    const reply = await env.handle(message);
    return isOffer && env.isMute ? null : reply;
  };
  return env;
}

function runOnce(declare, cluster, name, work = () => {}) {
  const handle = declare(cluster, name, (held) => {
    work(held);
    handle[Symbol.dispose]();
  });
  return handle;
}

for (const [kind, declare] of Object.entries(KINDS)) {
  describe(`a disposed ${kind}`, () => {
    it("is freed, on its leader and on another member, beside one that stays", async () => {
      const { world, leader, worker } = await setUp();
      const signals = [];
      for (const cluster of [leader, worker]) {
        declare(cluster, `stays on ${cluster.self.name}`, () => {});
        const handles = range(20).map((index) =>
          (index % 2 === 0 ? declare : runOnce.bind(null, declare))(
            cluster,
            cluster.self.name + index,
            ({ signal }) => signals.push(new WeakRef(signal)),
          )
        );
        await world.advance(1_500);
        for (const handle of handles.splice(0)) handle[Symbol.dispose]();
      }
      await world.advance(10_000);
      await setImmediate();
      collectGarbage();
      const kept = signals.filter((signal) => signal.deref() !== undefined);
      // A conservative collector may keep a few.
      assert(signals.length >= 40 && kept.length < 5, `${kept.length} of ${signals.length}`);
    });

    it("does not start again for a late offer, once it is declared again", async () => {
      const { world, worker, offers, handle } = await setUp();
      const tokens = [];
      const older = declare(worker, "older", () => {});
      runOnce(declare, worker, "x", ({ token }) => tokens.push(token));
      await world.advance(3_000);
      older[Symbol.dispose]();
      await world.advance(3_000);
      const late = offers.find((offer) => REQUEST.decode(offer).grant.name === "x");
      runOnce(declare, worker, "x", ({ token }) => tokens.push(token));
      await setImmediate();
      const reply = handle(late);
      await world.advance(1_500);
      assertEquals((await reply).outcome, "declined");
      assert(tokens.length === 2 && tokens[0] < tokens[1], `${tokens}`);
    });

    it("delays no later one, and returns with a higher token", async () => {
      const { world, leader, worker, offers } = await setUp();
      const tokens = [];
      for (const [cluster, name] of [[leader, "x"], [leader, "x"], [worker, "x"], [worker, "y"]]) {
        runOnce(declare, cluster, name, ({ token }) => tokens.push(token));
        await world.advance(3_000);
      }
      assert(tokens.every((token, index) => token > (tokens[index - 1] ?? 0)), `${tokens}`);
      const grants = offers.map((offer) => REQUEST.decode(offer).grant);
      assertEquals(grants.find(({ name }) => name === "y").token, tokens[3]);
    });
  });
}

describe("the last run of a disposed job", () => {
  it("is remembered until its leader has stored the outcome", async () => {
    const env = await setUp();
    env.isMute = true;
    const job = runOnce(KINDS.job, env.worker, "x");
    await env.world.advance(10_000);
    env.isMute = false;
    await env.world.advance(1_000);
    const { done, running } = await job.stats();
    assertEquals({ done, running }, { done: 1, running: 0 });
  });
});
