// @ts-nocheck: test code
import { FlowProducer, Queue, QueueEvents, Worker } from "bullmq";
import { bullmqBackend } from "../../../adapters/bullmq.ts";

/** BullMQ's classes on one host. Disposal closes them. */
export function on(host: unknown): object {
  const factory = bullmqBackend(host), opened = [], errors = [];
  const open = (one) => (opened.push(one), one.on("error", (error) => errors.push(error)));
  const connection = {};
  return {
    errors,
    queue: (name, options) => open(new Queue(name, { connection, ...options }, factory)),
    events: (name) => open(new QueueEvents(name, { connection }, factory)),
    flows: () => open(new FlowProducer({ connection }, factory)),
    worker: (name, run, options) =>
      open(new Worker(name, run, { connection, ...options }, factory)),
    /** A worker whose jobs the test takes, so that BullMQ sets no real timers. */
    manual(name, options) {
      return this.worker(name, null, { autorun: false, ...options });
    },
    [Symbol.asyncDispose]: () => Promise.all(opened.map((one) => one.close(true))),
  };
}

export const leaderOf = (members: unknown[]): unknown =>
  members.find((one) => one.leader("bullmq").name === one.self.name);
export const take = (worker: Worker, token = "token"): Promise<unknown> =>
  worker.getNextJob(token, { block: false });
