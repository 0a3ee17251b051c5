/** A process with a queue of BullMQ, which deletes completed jobs as `queue` does. */
import { serveCalls } from "../../../tests/support/remote.ts";
import { requirePeer } from "../../objects/peers/packages.ts";
import { type Data, loadOf, type Subject } from "./load.ts";

let subject: Subject;

export const functions = {
  connect(port: number) {
    const { Queue, Worker } = requirePeer("bullmq");
    const connection = { host: "127.0.0.1", port };
    const defaultJobOptions = { removeOnComplete: true, attempts: 5 };
    const jobs = new Queue("load", { connection, defaultJobOptions });
    subject = {
      add: (all) =>
        all.length === 1
          ? jobs.add("job", all[0])
          : jobs.addBulk(all.map((data) => ({ name: "job", data }))),
      work: (handler, concurrency) =>
        new Worker("load", ({ data }: { data: Data }) => Promise.resolve(handler(data)), {
          connection,
          concurrency,
        }),
    };
  },
  ...loadOf(() => subject),
};

serveCalls(functions);
