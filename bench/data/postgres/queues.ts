/** Other queues on PostgreSQL, with all their batching switched on. */
import { setTimeout } from "node:timers/promises";
import { requirePeer } from "../../objects/peers/packages.ts";
import type { Data, Subject } from "../queue/load.ts";

/** Fetches and completes batches in a loop, since `work()` sleeps for at least 500 ms after a short batch. */
export async function pgBoss(connectionString: string): Promise<Subject> {
  const boss = new (requirePeer("pg-boss").PgBoss)({
    connectionString,
    supervise: false,
    schedule: false,
  });
  await boss.start();
  await boss.createQueue("load");
  return {
    add: (all) =>
      all.length === 1
        ? boss.send("load", all[0])
        : boss.insert("load", all.map((data) => ({ data }))),
    work(handler, concurrency) {
      let isClosed = false;
      const working = (async () => {
        while (!isClosed) {
          const jobs: { id: string; data: Data }[] = await boss.fetch("load", {
            batchSize: concurrency,
          });
          for (const { data } of jobs) handler(data);
          await (jobs.length === 0
            ? setTimeout(20)
            : boss.deleteJob("load", jobs.map(({ id }) => id)));
        }
      })();
      return { close: () => (isClosed = true, working) };
    },
  };
}

/** Prefetches into its local queue, and batches completions. */
export async function graphileWorker(connectionString: string): Promise<Subject> {
  const { Logger, makeWorkerUtils, run } = requirePeer("graphile-worker");
  const options = { connectionString, logger: new Logger(() => () => {}), maxPoolSize: 10 };
  const utils = await makeWorkerUtils(options);
  return {
    add: (all) =>
      all.length === 1
        ? utils.addJob("load", all[0])
        : utils.addJobs(all.map((payload) => ({ identifier: "load", payload }))),
    work(handler, concurrency) {
      const localQueue = {
        size: concurrency,
        refetchDelay: { durationMs: 20, threshold: 100 },
      };
      const running = run({
        ...options,
        concurrency: 24,
        noHandleSignals: true,
        taskList: { load: handler },
        preset: { worker: { localQueue, completeJobBatchDelay: 10, failJobBatchDelay: 10 } },
      });
      return { close: async () => (await running).stop() };
    },
  };
}
