/** A client under load, on this release or the last. Its argument is {@link ClientSettings} as JSON. */
import { createClient } from "@ck/cluster/client";
import { assert } from "@std/assert";
import process from "node:process";
import { serveCalls } from "../../support/remote.ts";
import { holdLock, LISTS, type Operations, report, SECRET, startLoad, valueOf } from "./load.ts";

export interface ClientSettings {
  readonly endpoints: readonly string[];
}

const { endpoints }: ClientSettings = JSON.parse(process.argv[2]!);
const client = await createClient({ endpoints, secret: SECRET });
const lists = client.objects<{ add(item: string): void }>("list");
// No member works on this queue, so its tasks prove that the client's worker runs.
const own = client.queue<string>(`tasks ${process.pid}`);
own.work(({ data }) => report({ type: "task", key: data }), { concurrency: 4 });
const paused = client.queue(`paused ${process.pid}`);
const operations: Operations = {
  async route(key) {
    await client.refresh();
    assert(endpoints.includes(client.leader(key)?.addr ?? ""), "the key has no leader");
  },
  write: (key) => client.store("entries").set(key, valueOf(key)),
  count: () => client.store<number>("counts").increment("count"),
  call: (key, round) => lists.get(`list ${round % LISTS}`).add(key),
  add: (key, round) => (round % 2 === 0 ? own : client.queue("tasks")).add(key),
  async pause(_, round) {
    const isPaused = round % 2 === 0;
    await (isPaused ? paused.pause() : paused.resume());
    if (await paused.isPaused() !== isPaused) report({ type: "pauseUndone" });
  },
  lock: () => client.exclusive("lock", holdLock),
};

serveCalls({ operations: () => Object.keys(operations), stopLoad: startLoad(operations) });
