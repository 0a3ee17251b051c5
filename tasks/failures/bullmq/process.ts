// deno-lint-ignore-file no-console
/**
 * A member or the client of a trial. It uses only public exports.
 *
 * @module
 */
import process from "node:process";
import { Cluster, postgres, raft } from "../../../mod.ts";
import { serveCalls } from "../../../tests/support/remote.ts";
import type { Load } from "./load.ts";

/** The argument of this program. */
export interface ProcessConfig {
  readonly role: "joined" | "mounted" | "plain" | "client";
  /** Differs for each start. */
  readonly label: string;
  readonly addr: string;
  readonly seeds: readonly string[];
  readonly directory?: string;
  readonly connectionString?: string;
}

/** The key that places queues without a tag. */
const PLACEMENT = "bullmq";

const config: ProcessConfig = JSON.parse(process.argv[2]!);
const { role, label, addr, seeds, directory, connectionString } = config;
const secret = "a secret for this trial only";
const log = (message: string, fields?: object) =>
  console.log(new Date().toISOString(), message, fields ?? "");
const options = {
  name: role,
  clusterName: "trial",
  secret,
  partitions: 6,
  logger: { debug() {}, info: log, warn: log, error: log },
  coordination: connectionString === undefined
    ? raft({ dir: directory !== undefined && `${directory}/${role}` })
    : postgres({ connectionString, persist: true }),
};
const ownSeeds = connectionString === undefined ? seeds : [];

let cluster: Cluster;
let load: Load;

async function startLoad(host: Parameters<typeof import("./load.ts").startLoad>[0]): Promise<void> {
  load = (await import("./load.ts")).startLoad(host, label);
}

serveCalls({
  isSettled: () =>
    cluster.members.length === seeds.length && cluster.health.status === "healthy" &&
    cluster.health.ready && cluster.replicas(PLACEMENT).length === seeds.length,
  async lead() {
    await cluster.transferLeadership(cluster.partition(PLACEMENT), role);
    return cluster.leader(PLACEMENT)?.name === role;
  },
  stopAdding: () => load.stopAdding(),
  isDrained: () => load.isDrained(),
  read: () => load.read(),
});

if (role === "client") {
  const { createClient } = await import("../../../cluster/client/mod.ts");
  await startLoad(createClient({ endpoints: [...seeds], secret }));
} else if (role === "mounted") {
  const { serve } = await import("@hono/node-server");
  const { Hono } = await import("hono");
  cluster = new Cluster({ ...options, advertiseAddr: addr });
  await startLoad(cluster); // before the member's start
  const app = new Hono().route("/", cluster.routes()).route("/cluster", cluster.api());
  serve({ hostname: "0.0.0.0", port: Number(addr.split(":")[1]), fetch: app.fetch });
  process.once("SIGTERM", async () => {
    await cluster.close({ drain: () => load.close() });
    process.exit();
  });
  await cluster.start(ownSeeds);
} else {
  const joined = Cluster.join({
    ...options,
    ...ownSeeds.length > 0 && { seeds },
    listen: addr,
    thread: role === "joined",
  });
  if (role === "joined") {
    await startLoad(joined);
    process.once("SIGTERM", async () => {
      await load.close();
      await cluster.close();
      process.exit();
    });
  }
  cluster = await joined;
}
