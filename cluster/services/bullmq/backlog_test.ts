// @ts-nocheck: test code
import { assert, assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { Machines } from "../../acceptance/_harness.ts";
import { internalsOf } from "../../member/internals.ts";
import { on, take } from "./_harness.ts";

async function backlog(cleanup, length) {
  const machines = await Machines.with("a", { partitions: 1 });
  const { cluster, sim } = machines.of("a"), during = (promise) => machines.time.during(promise);
  const bull = on(cluster), queue = bull.queue("q");
  cleanup.defer(() => during(bull[Symbol.asyncDispose]()));
  await during(queue.addBulk(Array.from({ length }, () => ({ name: "job" }))));
  return { machines, cluster, sim, during, bull, queue };
}

describe("a backlog of BullMQ's jobs", () => {
  for (const makesCall of [false, true]) {
    it(`is no overload${makesCall ? ", though each makes a call" : ""}`, async () => {
      await using cleanup = new AsyncDisposableStack();
      const { machines, cluster, sim, bull } = await backlog(cleanup, 500);
      let [runs, refused] = [0, 0];
      bull.worker("q", async () => {
        if (makesCall) await cluster.store("s").set("k", 1);
        runs++, sim.work(8);
      }, { concurrency: 50, skipLockRenewal: true, skipStalledCheck: true });
      await machines.advance(1_000);
      for (let i = 0; i < 25; i++) {
        sim.clock.setTimer(100 * i, () => refused += cluster.isOverloaded);
      }
      await machines.advance(500 * 8 / 0.9 - 1_000);
      assertEquals([refused, runs, bull.errors], [0, 500, []]);
    });
  }

  const ENDS = {
    "claims when it is released": [(_, held) => held.resolve(), "2"],
    "claims nothing once its worker stops": [(backend) => backend.disconnectBlocking()],
    "does not fail with its claim": [(backend, held) => (backend.close(true), held.resolve())],
  };
  for (const [name, [end, nextId]] of Object.entries(ENDS)) {
    it(`has a held slot complete its job at once, which ${name}`, async () => {
      await using cleanup = new AsyncDisposableStack();
      const { cluster, during, bull, queue, machines } = await backlog(cleanup, 2);
      const worker = bull.manual("q"), held = Promise.withResolvers();
      internalsOf(cluster, "test").running("test").pacer.endJob = () => held.promise;
      const job = await during(take(worker));
      const next = job.moveToCompleted(1, "token", true);
      await machines.advance(100);
      assert(await during(job.isCompleted()));
      assertEquals(await during(queue.getActiveCount()), 0);
      end(worker.getBackend(), held);
      assertEquals((await during(next))[1], nextId);
    });
  }
});
