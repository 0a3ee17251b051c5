/** A process that adds and runs tasks: a member, a client, or a user of BullMQ on Redis. */
import { createClient } from "../../cluster/client/mod.ts";
import { type Queue, queue } from "../../cluster/services/messaging.ts";
import { serveCalls } from "../../tests/support/remote.ts";
import { cluster, member } from "../../tests/support/store_member.ts";
import { requirePeer } from "../redis_packages/packages.ts";
import { VALUE } from "./load.ts";

const DATA = { sentMs: 0, text: VALUE };

/** The queue under test. */
interface Subject {
  add(): Promise<unknown>;
  work(handler: () => void, concurrency: number): { close(): Promise<unknown> };
}

let subject: Subject;
let worker: ReturnType<Subject["work"]>;
let done = 0;

function useQueue(tasks: Pick<Queue<typeof DATA>, "add" | "work">): void {
  subject = {
    add: () => tasks.add(DATA),
    work: (handler, concurrency) => tasks.work(handler, { concurrency }),
  };
}

export const functions = {
  async join(port: number, seeds: readonly number[], secret: string): Promise<void> {
    await member.join({ port, seeds, secret });
    await member.settled(seeds.length);
    useQueue(queue(cluster, "load"));
  },
  async connect(port: number, secret: string): Promise<void> {
    useQueue((await createClient({ endpoints: [`127.0.0.1:${port}`], secret })).queue("load"));
  },
  /** BullMQ deletes completed jobs here, as `queue` does. */
  useBullmq(connection: object): void {
    const { Queue, Worker } = requirePeer("bullmq");
    const defaultJobOptions = { removeOnComplete: true, attempts: 5 };
    const jobs = new Queue("load", { connection, defaultJobOptions });
    subject = {
      add: () => jobs.add("job", DATA),
      work: (handler, concurrency) =>
        new Worker("load", () => Promise.resolve(handler()), { connection, concurrency }),
    };
  },
  async add(count: number, callers: number): Promise<void> {
    await Promise.all(Array.from({ length: callers }, async () => {
      while (count-- > 0) await subject.add();
    }));
  },
  work(concurrency: number): void {
    done = 0;
    worker = subject.work(() => void done++, concurrency);
  },
  done: (): number => done,
  stop: async (): Promise<void> => void await worker.close(),
};

serveCalls(functions);
