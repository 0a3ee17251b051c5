/** A client with a queue. */
import { createClient } from "../../../cluster/client/mod.ts";
import { serveCalls } from "../../../tests/support/remote.ts";
import { type Data, loadOf, type Subject } from "./load.ts";

let subject: Subject;

export const functions = {
  async connect(port: number, secret: string) {
    const client = await createClient({ endpoints: [`127.0.0.1:${port}`], secret });
    const tasks = client.queue<Data>("load");
    subject = {
      add: (all) => Promise.all(all.map((one) => tasks.add(one))),
      work: (handler, concurrency) => tasks.work(({ data }) => handler(data), { concurrency }),
    };
  },
  ...loadOf(() => subject),
};

serveCalls(functions);
