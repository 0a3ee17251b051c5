// deno-lint-ignore-file no-console
/**
 * One member for `deno task bench:etcd`: `PORT OPTIONS`. It reports each status change to its
 * parent.
 *
 * @module
 */
import process from "node:process";
import { engineInternalsOf } from "../../cluster/member/internals.ts";
import { Cluster, etcd, raft } from "../../mod.ts";

/** A member's status. */
export interface Report {
  readonly atMs: number;
  /** Partitions for which `isLeader()` is true. */
  readonly leads: number;
  readonly decides: boolean;
  readonly healthy: boolean;
  readonly reasons: readonly string[];
}

const [port, json] = process.argv.slice(2) as [string, string];
const { leaseMs, seeds, endpoints } = JSON.parse(json);
const silent = () => {};
process.stdin.on("end", () => process.exit()).resume();
const cluster = await Cluster.join({
  logger: { debug: silent, info: silent, warn: silent, error: console.error },
  clusterName: "bench",
  listen: `127.0.0.1:${port}`,
  ...endpoints
    ? { coordination: etcd({ endpoints, leaseMs }) }
    : { coordination: raft({ leaseMs }), seeds },
});
const { strategy } = engineInternalsOf(cluster, "measure").running("measure");
let last = "";
setInterval(() => {
  const now = {
    leads: cluster.partitions.filter(({ id }) => cluster.isLeader(id)).length,
    decides: strategy.controller?.self === true,
    healthy: cluster.health.status === "healthy",
    reasons: cluster.health.reasons,
  };
  if (last === (last = JSON.stringify(now))) return;
  process.stdout.write(`${JSON.stringify({ atMs: Date.now(), ...now })}\n`);
}, 20);
