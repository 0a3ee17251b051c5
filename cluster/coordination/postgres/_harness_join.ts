// @ts-nocheck: test code
// Joins through the database of its argument, and prints the outcome.
import process from "node:process";
import { Cluster, postgres } from "../../../mod.ts";

const outcome = await Cluster.join({
  clusterName: "shop",
  listen: "127.0.0.1:0",
  partitions: 1,
  logger: false,
  coordination: postgres({ connectionString: process.argv[2] }),
}).then(() => "joined", ({ reason, message }) => `${reason}: ${message}`);
process.stdout.write(outcome, () => process.exit());
