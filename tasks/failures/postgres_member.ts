/**
 * A member for `deno task postgres:failures` to kill: `URL CLUSTER_NAME`. It ends with its parent.
 *
 * @module
 */
import process from "node:process";
import { Cluster, postgres } from "../../mod.ts";

const [connectionString, clusterName] = process.argv.slice(2) as [string, string];
process.stdin.on("end", () => process.exit()).resume();
await Cluster.join({
  name: "victim",
  clusterName,
  listen: "127.0.0.1:0",
  coordination: postgres({ connectionString }),
  minReplicas: 1,
  logger: false,
});
process.stdout.write("joined\n");
