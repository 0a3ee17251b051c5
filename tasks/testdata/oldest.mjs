// For `tools:check oldest`: a member that counts each SIGUSR2 in a store, and prints its view.
import process from "node:process";
import { Cluster } from "@ck/cluster";

const cluster = await Cluster.join({ listen: "127.0.0.1:0", partitions: 6, probationMs: 0 });
process.on("SIGUSR2", async () => {
  // Some of these keys need a new leader when any member is lost.
  const writes = Array.from({ length: 50 }, (_, key) => cluster.store("s").increment(`${key}`));
  console.log(`count ${[...new Set((await Promise.all(writes)).map(({ value }) => value))]}`);
});
// Like a server, this keeps the process alive after its member has closed.
const api = cluster.api();
setInterval(async () => {
  const response = await api.request("/consensus/stats");
  if (!response.ok) return;
  const replicas = Math.min(...cluster.partitions.map(({ replicas }) => replicas.length));
  console.log(`${(await response.json()).num_peers + 1} voters and ${replicas} replicas`);
}, 250);
console.log(`ready at ${cluster.self.addr}`);
