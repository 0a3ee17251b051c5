// A member with a thread, which its parent drives.
import process from "node:process";
import { BroadcastChannel } from "node:worker_threads";
import { channel, queue } from "../../services/messaging.ts";
import * as ck from "../../../mod.ts";
import { elect, exclusive, objects } from "../../services/objects/mod.ts";
import { serveCalls } from "../../../tests/support/remote.ts";

let cluster: ck.Cluster;

const hold = (): Promise<AbortSignal> =>
  new Promise((resolve) =>
    exclusive(cluster, "held", ({ signal }) => new Promise(() => resolve(signal)))
  );

serveCalls({
  async join(strategy: "raft", settings: object, options: ck.JoinOptions) {
    cluster = await ck.Cluster.join({
      thread: true,
      listen: "127.0.0.1:0",
      name: "a",
      clusterName: "test",
      partitions: 2,
      coordination: ck[strategy](settings),
      ...options,
    });
    return cluster.self.addr;
  },
  async useEverything() {
    const counter = objects(
      cluster,
      "counter",
      ({ storage }) => ({ add: () => (storage.append(1), storage.size) }),
    );
    const heard = Promise.withResolvers(), worked = Promise.withResolvers();
    await channel(cluster, "news").subscribe(heard.resolve);
    await channel(cluster, "news").publish("message");
    queue(cluster, "mail").work(({ data }) => worked.resolve(data));
    await queue(cluster, "mail").add("task");
    await new Promise((resolve) => elect(cluster, "one", resolve));
    await cluster.setting<number>("starts").update((count = 0) => count + 1);
    return [
      await cluster.store<number>("starts").update("all", (count = 0) => count + 1),
      await exclusive(cluster, "lock", () => counter.get("starts").add()),
      cluster.setting("starts").value,
      await heard.promise,
      await worked.promise,
      (await new Response(cluster.backup()).bytes()).length > 0,
      (await cluster.api().request("/ready")).status,
    ];
  },
  close: () => cluster.close(),
  async exitWithLock() {
    (await hold()).onabort = () => console.error("the lock's signal aborted");
    process.exit(3);
  },
  async killEngine() {
    const signal = await hold();
    const changed = new Promise((resolve) =>
      cluster.addEventListener(
        "healthChange",
        ({ detail }) => detail.failed && resolve(detail.reasons[0]),
      )
    );
    const waiting = exclusive(cluster, "held", () => {}).catch(({ outcome }) => outcome);
    new BroadcastChannel("engine").postMessage("die");
    return [
      await waiting,
      await changed,
      await cluster.store("s").get("k").catch(({ reason }) => reason),
      signal.aborted,
      cluster.isLeader("k") || cluster.health.ready,
      (await cluster.api().request("/health")).status,
    ];
  },
});
