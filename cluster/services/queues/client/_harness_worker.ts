// @ts-nocheck: test code
/** A process with a queue's worker, as a client or as a member. */
import { existsSync, writeFileSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { queue, type Task, type WorkOptions } from "../../messaging.ts";
import { Cluster } from "../../../../mod.ts";
import { serveCalls } from "../../../../tests/support/remote.ts";
import { createClient } from "../../../client/mod.ts";

/** Creates the file that the task names, and runs until that is deleted. */
async function handle({ data }: Task<{ file: string; blocks: boolean }>): Promise<void> {
  writeFileSync(data.file, "");
  for (let i = 0; i < 6_000 && existsSync(data.file); i++) {
    if (data.blocks) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 20);
    else await setTimeout(20);
  }
  await setTimeout(200); // lets the worker check its lease
}

type Data = Parameters<typeof handle>[0]["data"];

serveCalls({
  async client(addr: string, secret: string, workers: Record<string, WorkOptions>) {
    const client = await createClient({
      endpoints: [addr],
      secret,
      logger: false,
      timeoutMs: 60_000,
    });
    for (const [name, options] of Object.entries(workers)) {
      client.queue<Data>(name).work(handle, options);
    }
  },
  async member(addr: string, secret: string, options: WorkOptions) {
    const cluster = await Cluster.join({
      name: "worker",
      listen: "127.0.0.1:0",
      seeds: [addr],
      weight: 0,
      secret,
      logger: false,
    });
    queue<Data>(cluster, "q").work(handle, options);
  },
});
