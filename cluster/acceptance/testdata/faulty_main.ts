// A member whose engine throws on request, without any handler for uncaught errors.
import process from "node:process";
import { BroadcastChannel } from "node:worker_threads";
import { Hono } from "hono";
import { Cluster, listen, raft } from "../../../mod.ts";
import { exclusive } from "../../services/objects/mod.ts";
import { serveCalls } from "../../../tests/support/remote.ts";
import { internalsOf } from "../../member/internals.ts";

let cluster: Cluster;

serveCalls({
  async start(mode: "join" | "thread" | "mounted", leaseMs: number) {
    const options = {
      name: "a",
      clusterName: "test",
      partitions: 3,
      coordination: raft({ leaseMs }),
    };
    if (mode === "mounted") {
      const app = new Hono();
      const { port } = await listen({ hostname: "127.0.0.1", port: 0, fetch: app.fetch });
      cluster = new Cluster({ ...options, advertiseAddr: `127.0.0.1:${port}` });
      app.route("/", cluster.routes()).route("/cluster", cluster.api());
      process.once("SIGTERM", () => cluster.close().then(() => process.exit()));
      await cluster.start();
    } else {
      const engineFile = new URL("./faulty_engine_main.ts", import.meta.url);
      const thread = mode === "thread" && { thread: true, engineFile };
      cluster = await Cluster.join({ ...options, ...thread, listen: "127.0.0.1:0" });
    }
    return cluster.self.addr;
  },
  /** Resolves once the lock's signal has aborted, with the reason of a later call. */
  async failWithLock(isThread: boolean) {
    await new Promise((resolve) => {
      exclusive(cluster, "held", ({ signal }) => {
        signal.onabort = resolve;
        if (isThread) new BroadcastChannel("engine").postMessage("throw");
        else {
          internalsOf(cluster, "test").running("test").clock.setTimer(0, () => {
            throw new TypeError("a bug");
          });
        }
        return new Promise(() => {});
      }).catch(() => {});
    });
    return await cluster.store("s").set("late", 1).catch(({ reason }) => reason);
  },
});
