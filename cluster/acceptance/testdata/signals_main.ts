// deno-lint-ignore-file no-console
/**
 * A member whose work ends slowly: `plain`, `listens` (to SIGTERM), or `hangs`.
 *
 * @module
 */
import process from "node:process";
import { Cluster, raft } from "../../mod.ts";

const mode = process.argv[2];
if (mode === "listens") process.once("SIGTERM", () => {});
await Cluster.join({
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
console.log("ready");
