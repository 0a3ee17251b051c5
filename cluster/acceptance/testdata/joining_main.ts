// A member that never has enough peers, and prints that once. The argument says how it starts.
import process from "node:process";
import { Cluster, listen } from "../../../mod.ts";

const mode = process.argv[2];
const silent = (): void => {};
const options = {
  minClusterSize: 2,
  logger: { debug: silent, info: silent, warn: () => console.log("waits"), error: silent },
};
if (mode === "mounted") {
  let cluster: Cluster | undefined = undefined;
  const fetch = (request: Request) => cluster!.routes().fetch(request);
  const { addr } = await listen({ hostname: "127.0.0.1", port: 0, fetch });
  cluster = new Cluster({ ...options, advertiseAddr: addr, secret: "s".repeat(32) });
  await cluster.start([]);
} else await Cluster.join({ ...options, listen: "127.0.0.1:0", thread: mode === "thread" });
