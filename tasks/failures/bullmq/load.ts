/** One process's producer, workers and listener, which report on standard output. @module */
import {
  FlowProducer,
  type Job,
  Queue,
  QueueEvents,
  setDefaultBackendFactory,
  Worker,
} from "bullmq";
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { bullmqBackend, type BullmqHost } from "../../../adapters/bullmq.ts";
import type { Contents, Report, SeenEvent } from "./checks.ts";

const ADD_INTERVAL_MS = 60;
const JOB_MS = 100;
const CHILDREN = 2;
const EVENTS = ["added", "waiting", "active", "completed", "failed", "stalled"] as const;
const UNFINISHED = ["waiting", "waiting-children", "active"] as const;

/** The BullMQ load that one process runs during a failure test. */
export interface Load {
  stopAdding(): Promise<void>;
  isDrained(): Promise<boolean>;
  read(): Promise<Contents>;
  close(): Promise<void>;
}

const report = (line: Report) => void process.stdout.write(`${JSON.stringify(line)}\n`);
const reportError = (error: Error) =>
  report({ type: "error", isOutage: error.name === "ClusterError", message: `${error.stack}` });

function listen(onEvent: (event: SeenEvent) => void, lastEventId?: string): QueueEvents {
  const events = new QueueEvents("jobs", { connection: {}, ...lastEventId && { lastEventId } });
  for (const event of EVENTS) {
    events.on(event, ({ jobId }: { jobId: string }, id: string) => onEvent({ id, event, jobId }));
  }
  return events.on("error", reportError);
}

export function startLoad(host: BullmqHost, label: string): Load {
  setDefaultBackendFactory(bullmqBackend(host));
  const options = { connection: {}, streams: { events: { maxLen: 1e6 } } };
  const queues = ["jobs", "parents"].map((name) => new Queue(name, options));
  const flows = new FlowProducer(options);
  const events = listen((event) => report({ type: "event", ...event }));
  const run = async (job: Job) => {
    report({ type: "ran", name: job.name });
    await delay(JOB_MS * Math.random());
    if (job.queueName === "jobs") return label;
    const { length } = Object.values(await job.getChildrenValues());
    if (length !== CHILDREN) throw new Error(`it has ${length} completed children`);
    return label;
  };
  const workers = queues.map(({ name }) =>
    new Worker(name, run, {
      connection: {},
      concurrency: 4,
      lockDuration: 20_000,
      stalledInterval: 2_000,
      maxStalledCount: 10,
    }).on("completed", ({ name }) => report({ type: "completed", name, result: label }))
      .on("error", reportError)
  );

  async function add(name: string, isFlow: boolean): Promise<void> {
    const children = Array.from({ length: isFlow ? CHILDREN : 0 }, (_, i) => `${name}.${i}`);
    const names = [name, ...children];
    report({ type: "adding", names });
    await (isFlow
      ? flows.add({
        name,
        queueName: "parents",
        children: children.map((name) => ({ name, queueName: "jobs" })),
      })
      : queues[0]!.add(name, {}));
    report({ type: "added", names });
  }

  const adding = new Set<Promise<unknown>>();
  let count = 0;
  const timer = setInterval(() => {
    const added = add(`${label}-${++count}`, count % 5 === 0).catch(reportError);
    adding.add(added);
    void added.then(() => adding.delete(added));
  }, ADD_INTERVAL_MS);
  const stopAdding = async () => void await (clearInterval(timer), Promise.all(adding));

  return {
    stopAdding,
    async isDrained() {
      const counts = await Promise.all(queues.map((one) => one.getJobCountByTypes(...UNFINISHED)));
      return counts.every((count) => count === 0);
    },
    async read() {
      const jobs = (await Promise.all(queues.map((queue) => queue.getJobs()))).flat();
      const marker = await queues[0]!.add("end", {}, { delay: 3_600_000 });
      const stream: SeenEvent[] = [];
      const { promise, resolve } = Promise.withResolvers<void>();
      const reader = listen((event) => {
        stream.push(event);
        if (event.jobId === marker.id) resolve();
      }, "0-0");
      await promise.then(() => reader.close());
      return {
        jobs: jobs.map(({ name, returnvalue, failedReason }) => ({
          name,
          result: returnvalue,
          failedReason,
        })),
        events: stream,
      };
    },
    async close() {
      await stopAdding();
      await Promise.all([...workers, ...queues, flows, events].map((one) => one.close()));
    },
  };
}
