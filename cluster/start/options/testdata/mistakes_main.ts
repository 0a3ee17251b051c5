// Starts members under the conditions that its argument names.
import process from "node:process";
import { staticPeers } from "../../../../discovery/mod.ts";
import { Cluster } from "../../../../mod.ts";

const options = { partitions: 1, listen: ":0" };
if (process.argv[2] === "offline") {
  const lo = [{ address: "127.0.0.1", cidr: "127.0.0.1/8" }];
  Object.assign(process.getBuiltinModule("node:os"), { networkInterfaces: () => ({ lo }) });
  await using joined = await Cluster.join(options);
  await using mounted = new Cluster({ partitions: 1, advertiseAddr: ":1" });
  await mounted.start();
  for (const { self } of [joined, mounted]) console.error(`at ${self.addr}`);
  await Cluster.join({ ...options, discovery: staticPeers([]), minClusterSize: 1 })
    .catch(({ message }) => console.error(message));
} else {
  const thread = process.argv[2] === "thread";
  await (await Cluster.join({ ...options, listen: "127.0.0.1:0", thread })).close();
}
