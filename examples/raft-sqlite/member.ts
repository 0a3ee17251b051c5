/**
 * One member of a group that keeps counters in SQLite. See README.md.
 *
 * @module
 */
import { mkdirSync } from "node:fs";
import process from "node:process";
import { parseArgs } from "node:util";
import { Hono } from "hono";
import {
  FileLogStore,
  FileSnapshotStore,
  ProposalError,
  RaftNode,
  ReadError,
} from "@ck/cluster/raft";
import { listen } from "@ck/cluster/transport";
import { Counters, increment } from "./counters.ts";

const { values } = parseArgs({
  options: {
    id: { type: "string", default: "a" },
    members: { type: "string", default: "a=127.0.0.1:7001" },
    dir: { type: "string", default: "./data" },
    "snapshot-entries": { type: "string", default: "10000" },
  },
});
const { id, dir } = values;
const bootstrap = values.members.split(",").map((member) => {
  const [id, address] = member.split("=") as [string, string];
  return { id, address };
});
const address = bootstrap.find((member) => member.id === id)?.address;
if (address === undefined) throw new RangeError(`Cannot start as --members lacks ${id}`);

mkdirSync(dir, { recursive: true });
const counters = new Counters(`${dir}/counters.db`);
const snapshotEntries = Number(values["snapshot-entries"]);
const node = await RaftNode.open({
  id,
  clusterName: "counters",
  address,
  log: new FileLogStore({ directory: `${dir}/log`, cluster: "counters", nodeId: id }),
  snapshots: new FileSnapshotStore({ directory: `${dir}/log/snap` }),
  stateMachine: counters,
  bootstrap,
  forwardProposals: true,
  snapshotEntries,
  trailingEntries: Math.ceil(snapshotEntries / 8),
});
node.events.addEventListener("halted", ({ detail }) => {
  console.error(detail);
  process.exit(1);
});

const app = new Hono().route("/", node.routes());
app.post("/counters/:name", async (c) => {
  const { client, sequence } = c.req.query();
  const options = client === undefined ? {} : { session: { client, sequence: Number(sequence) } };
  const { result } = await node.propose(increment(c.req.param("name")), options);
  return c.json({ value: result });
});
app.get("/counters/:name", async (c) => {
  await node.readIndex();
  return c.json({ value: counters.value(c.req.param("name")) });
});
app.get("/status", (c) => c.json({ ...node.status, snapshots: node.stats.snapshots }));
app.onError((error, c) => {
  if (error instanceof ProposalError || error instanceof ReadError) {
    // An earlier attempt was applied, and only the value that it returned is gone.
    if (error.reason === "resultLost") return c.json({ value: null });
    return c.json({ error: error.message }, error.reason === "sessionExpired" ? 409 : 503);
  }
  return c.json({ error: error.message }, error instanceof RangeError ? 400 : 500);
});

const { hostname, port } = new URL(`http://${address}`);
const server = await listen({ hostname, port: Number(port), fetch: app.fetch });
console.log(
  `${id} listens on ${address}, with data through index ${counters.appliedIndexOnDisk()}`,
);

async function stop(): Promise<void> {
  await node.transferLeadership().catch(() => {}); // fails on a follower
  await node.close();
  await server.close();
  counters.close();
  process.exit();
}
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, stop);
