/** A client under load, on any release. Its argument is {@link ClientSettings} as JSON. */
import { createClient } from "@ck/cluster/client";
import { assert } from "@std/assert";
import process from "node:process";
import { serveCalls } from "../../support/remote.ts";
import { holdLock, LISTS, type Operations, report, SECRET, startLoad, valueOf } from "./load.ts";

export interface ClientSettings {
  readonly endpoints: readonly string[];
  /** The protocol of the older release, which limits the features in use. */
  readonly protocol: number;
}

const { endpoints, protocol }: ClientSettings = JSON.parse(process.argv[2]!);
const client = await createClient({ endpoints, ...protocol >= 2 && { secret: SECRET } });
const operations: Operations = {
  async route(key) {
    await client.refresh();
    assert(endpoints.includes(client.leader(key)?.addr ?? ""), "the key has no leader");
  },
};
if (protocol >= 2) {
  const lists = client.objects<{ add(item: string): void }>("list");
  operations.write = (key) => client.store("entries").set(key, valueOf(key));
  operations.count = () => client.store<number>("counts").increment("count");
  operations.call = (key, round) => lists.get(`list ${round % LISTS}`).add(key);
  operations.add = (key) => client.queue("tasks").add(key);
}
if (protocol >= 3) {
  // No member works on this queue, so its tasks prove that the client's worker runs.
  const own = client.queue<string>(`tasks ${process.pid}`);
  own.work(({ data }) => report({ type: "task", key: data }), { concurrency: 4 });
  operations.add = (key, round) => (round % 2 === 0 ? own : client.queue("tasks")).add(key);
}
if (protocol >= 3) {
  const paused = client.queue(`paused ${process.pid}`);
  operations.pause = async (_, round) => {
    const isPaused = round % 2 === 0;
    await (isPaused ? paused.pause() : paused.resume());
    if (await paused.isPaused() !== isPaused) report({ type: "pauseUndone" });
  };
}
if (protocol >= 5) operations.lock = () => client.exclusive("lock", holdLock);

serveCalls({ operations: () => Object.keys(operations), stopLoad: startLoad(operations) });
