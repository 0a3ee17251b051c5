// @ts-nocheck: test code
import { assertEquals } from "@std/assert";
import { describe, it } from "node:test";
import { internalsOf } from "../../member/internals.ts";
import { Cluster, memory } from "../../../mod.ts";
import { on, take } from "./_harness.ts";

/** A member that began its standby while a job was running. A second job waits. */
async function standingBy(cleanup, thread = false) {
  const coordination = memory();
  const cluster = cleanup.use(await Cluster.join({ coordination, partitions: 1, thread }));
  const bull = cleanup.use(on(cluster)),
    { standBy, hasRunningJobs, waiting } = internalsOf(cluster, "test");
  for (const name of "ab") await bull.queue("q").add(name, {}, { attempts: 2 });
  const worker = bull.manual("q", { lockDuration: 5_000 }), job = await take(worker);
  await standBy();
  return { coordination, worker, job, isProlonged: () => waiting(hasRunningJobs()) };
}

const ENDS = {
  "is completed": ({ job }) => job.moveToCompleted(1, "token", false),
  "is retried": ({ job }) => job.moveToFailed(new Error("no"), "token", false),
  "is delayed": ({ job }) => job.moveToDelayed(Date.now() + 60_000, "token"),
  "is given back": ({ job }) => job.moveToWait("token"),
  "is abandoned": ({ coordination }) => coordination.advance(5_000),
  "loses its worker": ({ worker }) => worker.close(true),
};

describe("a job of BullMQ", () => {
  for (const [name, end] of Object.entries(ENDS)) {
    it(`prolongs a standby until it ${name}`, async () => {
      await using cleanup = new AsyncDisposableStack();
      const own = await standingBy(cleanup, name === "is completed");
      await own.coordination.advance(4_000);
      await own.worker.extendJobLocks([own.job.id], ["token"], 5_000);
      await own.coordination.advance(4_000);
      assertEquals(await own.isProlonged(), true);
      await end(own);
      assertEquals(await own.isProlonged(), false);
    });
  }

  it("that began in the standby prolongs it only while its worker stops", async () => {
    await using cleanup = new AsyncDisposableStack();
    const { job, worker, isProlonged } = await standingBy(cleanup);
    await job.moveToCompleted(1, "token", true);
    assertEquals(await isProlonged(), false);
    await worker.getBackend().disconnectBlocking();
    assertEquals(await isProlonged(), true);
    await worker.getBackend().reconnectBlocking();
    assertEquals(await isProlonged(), false);
  });
});
