// Joins with a thread under the conditions that its argument names, and prints what it finds.
import process from "node:process";
import { queue } from "../../services/messaging.ts";
import { Cluster } from "../../../mod.ts";
import { exclusive, objects } from "../../services/objects/mod.ts";

const SECRET = "0123456789abcdef0123456789abcdef";
const quiet = { listen: "127.0.0.1:0", logger: false, partitions: 2, drainTimeoutMs: 0 } as const;

const scenarios: Record<string, () => Promise<unknown>> = {
  async plain() {
    const { ENGINE_FILE: engineFile } = process.env;
    if (engineFile?.includes("chatty")) process.on("worker", (one) => one.postMessage("foreign"));
    await using cluster = await Cluster.join({ ...quiet, thread: true, ...engineFile && { engineFile } });
    return (await cluster.store("visits").increment("home")).value;
  },
  async replacedEnv() {
    // The real environment has what the replacement lacks.
    const { CK_ADVERTISE: _, CK_DIR: __, ...env } = process.env;
    process.env = env;
    await using seed = await Cluster.join({ ...quiet, secret: SECRET, clusterName: "shop", name: "a" });
    const settings = { CK_SECRET: SECRET, CK_CLUSTER_NAME: "shop", CK_MEMBER: "b" };
    process.env = { ...env, ...settings, CK_SEEDS: seed.self.addr };
    await using cluster = await Cluster.join({ ...quiet, thread: true });
    return [cluster.members.map(({ name }) => name), cluster.self.addr.split(":")[0]];
  },
  async mockedDate() {
    const realNow = Date.now;
    Date.now = () => realNow() + 86_400_000;
    await using cluster = await Cluster.join({ ...quiet, thread: true });
    const mail = queue(cluster, "mail", { keepResultMs: 60_000 });
    mail.work(() => "sent");
    const rang = Promise.withResolvers();
    const clocks = objects(cluster, "clock", (self) => ({
      set: () => self.alarm("rang", new Date(Date.now() + 1)),
      alarm: rang.resolve,
    }));
    await clocks.get("a").set();
    const held = await exclusive(cluster, "invoice", () => "held");
    return [held, await mail.result(await mail.add(undefined)), await rang.promise, cluster.health.ready];
  },
};

console.log(`result ${JSON.stringify(await scenarios[process.argv[2]!]!())}`);
