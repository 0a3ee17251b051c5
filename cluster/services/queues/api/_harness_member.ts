// @ts-nocheck: test code
// A member whose task "huge" kills it.
import process from "node:process";
import { Cluster, etcd, postgres } from "../../../../mod.ts";
import { eventually } from "../../../../tests/support/program.ts";
import { queue } from "../../messaging.ts";

const { strategy, listen, isFirst } = JSON.parse(process.env["SETTINGS"]!);
const coordination = strategy.endpoints ? etcd(strategy) : postgres(strategy);
const cluster = await Cluster.join({
  clusterName: "poison",
  listen,
  coordination,
  partitions: 4,
  weight: 0,
});
const images = queue(cluster, "images");
let started = 0;
images.work(async ({ id }) => {
  started++;
  if (id !== "huge") return isFirst ? new Promise(() => {}) : await images.stats();
  if (isFirst) await eventually("all tasks run", () => started === 4);
  process.kill(process.pid, "SIGKILL");
}, { concurrency: 4 });
process.stdin.on("end", () => process.exit()).resume();
