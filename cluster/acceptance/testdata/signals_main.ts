// deno-lint-ignore-file no-console
/**
 * A member whose work ends slowly: `plain`, `listens` (to SIGTERM), `hangs`, `emits` (SIGINT), `locks`,
 * or one whose program sends its signal again, as `vite` and `nest` do.
 *
 * @module
 */
import process from "node:process";
import { Cluster, raft } from "../../mod.ts";
import { acquire } from "../../services/jobs/mod.ts";

const mode = process.argv[2];
if (mode === "listens") process.once("SIGTERM", () => {});
if (mode === "vite") process.once("SIGINT", () => process.kill(process.pid, "SIGINT"));
if (mode === "vite" || mode === "nest") setInterval(() => {}, 1_000); // its server
const cluster = await Cluster.join({
  listen: "127.0.0.1:0",
  partitions: 1,
  drainTimeoutMs: 120_000,
  coordination: raft({ leaseMs: 60_000 }),
  hooks: {
    async leaderElected({ signal }) {
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      console.log("ending");
      await new Promise((resolve) => mode === "hangs" || setTimeout(resolve, 10));
      console.log("saved");
    },
  },
});
for (const signal of mode === "nest" ? ["SIGINT", "SIGTERM"] as const : []) {
  process.on(signal, function cleanUp() {
    setTimeout(() => process.off(signal, cleanUp).kill(process.pid, signal));
  });
}
if (mode === "locks") {
  const lock = await acquire(cluster, "leader");
  lock.closing.addEventListener("abort", () => void lock.release());
}
console.log("ready");
if (mode === "emits") process.emit("SIGINT");
