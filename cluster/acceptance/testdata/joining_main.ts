// A member that never has enough peers, and prints that once.
import { Cluster } from "../../cluster.ts";

const silent = (): void => {};
await Cluster.join({
  listen: "127.0.0.1:0",
  minClusterSize: 2,
  logger: { debug: silent, info: silent, warn: () => console.log("waits"), error: silent },
});
