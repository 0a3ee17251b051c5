// For `tools:check reinstall`: a dedicated member, or with its address, those that call it.
import { deepStrictEqual } from "node:assert";
import process from "node:process";
import { Cluster } from "@ck/cluster";

const [role, addr] = process.argv.slice(2);
const secret = process.env.CK_SECRET;
const options = { listen: "127.0.0.1:0", partitions: 4, probationMs: 0 };
if (addr === undefined) {
  const { kubernetesPeers } = await import("@ck/cluster/discovery");
  const cluster = await Cluster.join({ ...options, thread: role === "thread" });
  // This loads a module that no member preloads. The import fails, so nothing is dialled.
  const late = { service: "app", port: 1, apiServer: cluster.self.addr, accountDir: "none" };
  process.on("SIGUSR2", () => kubernetesPeers(late).discover().catch(() => {}));
  setInterval(() => console.log(cluster.health.status, cluster.health.reasons.join()), 250);
  console.log(`ready at ${cluster.self.addr}`);
} else {
  const { createClient } = await import("@ck/cluster/client");
  const { bullmqBackend } = await import("@ck/cluster/adapters/bullmq");
  const { Queue } = await import("bullmq");
  const client = await createClient({ endpoints: [addr], secret });
  const doubles = client.queue("doubles", { keepResultMs: 60_000 });
  doubles.work(({ data }) => 2 * data);
  deepStrictEqual(await doubles.result(await doubles.add(2)), 4);
  deepStrictEqual(await client.exclusive("lock", () => "held"), "held");
  await client.channel("news").publish("hello");
  await new Queue("mail", { connection: {} }, bullmqBackend(client)).add("job", 1);
  for (const path of ["metrics", "cluster/status", "cluster/plan", "cluster/v1/topology"]) {
    deepStrictEqual([path, (await fetch(`http://${addr}/${path}`)).status < 500], [path, true]);
  }
  const peer = await Cluster.join({ ...options, seeds: [addr] });
  await peer.store("s").set("k", 1);
  await peer.close();
  process.exit();
}
