/** BullMQ's jobs in each state, a flow and a scheduler, in PostgreSQL, a directory and a backup. */
import { type Cluster, postgres, raft } from "@ck/cluster";
import { bullmqBackend } from "@ck/cluster/adapters/bullmq";
import { assertEquals } from "@std/assert";
import { FlowProducer, type Job, Queue, setDefaultBackendFactory, Worker } from "bullmq";
import { eventually } from "../../support/program.ts";
import { backUp, restore, withMember } from "./members.ts";

const CENTURY_MS = 100 * 365 * 86_400_000;
const DATA = { text: "größe \0" };
const OPTIONS = { connection: {} };

export async function write(dir: string, connectionString: string): Promise<void> {
  await withMember(postgres({ persist: true, connectionString }), fill);
  await withMember(raft({ dir: `${dir}/member` }), async (cluster) => {
    await fill(cluster);
    await backUp(cluster, dir);
  });
}

export async function read(dir: string, connectionString: string): Promise<void> {
  await withMember(postgres({ persist: true, connectionString }), verify);
  await withMember(raft({ dir: `${dir}/member` }), verify);
  await withMember(raft(), async (cluster) => {
    await restore(cluster, dir);
    await verify(cluster);
  });
}

function openQueue(cluster: Cluster): Queue {
  setDefaultBackendFactory(bullmqBackend(cluster));
  return new Queue("mail", OPTIONS);
}

async function fill(cluster: Cluster): Promise<void> {
  const mail = openQueue(cluster);
  await mail.add("done", DATA, { jobId: "done" });
  await mail.add("failing", null, { jobId: "failing" });
  const worker = new Worker("mail", async (job: Job) => {
    await job.updateProgress(40);
    await job.log("sending");
    return job.data ?? Promise.reject(new Error("no such tenant"));
  }, OPTIONS);
  await eventually("a job has failed", async () => await mail.getFailedCount() === 1);
  await worker.close();
  await mail.pause();
  await mail.setGlobalConcurrency(1);
  await mail.add("second", DATA, { priority: 2 });
  await mail.add("first", DATA, { priority: 1, deduplication: { id: "once" } });
  await mail.add("late", DATA, { delay: CENTURY_MS });
  await mail.upsertJobScheduler("yearly", {
    pattern: "0 0 1 1 *",
    startDate: Date.now() + CENTURY_MS,
  });
  const flows = new FlowProducer(OPTIONS);
  const children = [{ name: "child", queueName: "mail" }];
  await flows.add({ name: "parent", queueName: "mail", opts: { priority: 3 }, children });
  await Promise.all([flows.close(), mail.close()]);
}

async function verify(cluster: Cluster): Promise<void> {
  const mail = openQueue(cluster);
  const done = await mail.getJob("done");
  assertEquals(
    [await done?.getState(), done?.returnvalue, done?.progress],
    ["completed", DATA, 40],
  );
  assertEquals((await mail.getJobLogs("done")).logs, ["sending"]);
  assertEquals((await mail.getJob("failing"))?.failedReason, "no such tenant");
  assertEquals([await mail.isPaused(), await mail.getGlobalConcurrency()], [true, 1]);
  assertEquals((await mail.getDelayed()).map(({ name }) => name).sort(), ["late", "yearly"]);
  assertEquals((await mail.getJobScheduler("yearly"))?.pattern, "0 0 1 1 *");
  await mail.add("duplicate", DATA, { deduplication: { id: "once" } });
  await mail.add("last", DATA, { priority: 4 });

  const started: string[] = [];
  const worker = new Worker("mail", ({ name }) => Promise.resolve(started.push(name)), OPTIONS);
  await mail.resume();
  await eventually("all jobs ran", () => started.includes("last"));
  assertEquals(started, ["child", "first", "second", "parent", "last"]);
  await Promise.all([worker.close(), mail.close()]);
}
