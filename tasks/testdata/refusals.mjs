// For `tools:check old-runtimes`: tries each way to open a socket, on a runtime that is too old.
import process from "node:process";
import { Cluster, listen } from "@ck/cluster";
import { createClient } from "@ck/cluster/client";
import { kubernetesPeers } from "@ck/cluster/discovery";
import { Node } from "@ck/cluster/membership";
import { ring } from "@ck/cluster/shard";
import { http2, memoryNetwork } from "@ck/cluster/transport";

const addr = "127.0.0.1:1";
const withSockets = {
  join: () => Cluster.join({ listen: "127.0.0.1:0" }),
  thread: () => Cluster.join({ listen: "127.0.0.1:0", thread: true }),
  mounted: () => new Cluster({ name: "a", advertiseAddr: addr }).routes(),
  node: () => new Node({ name: "a", clusterName: "c", advertiseAddr: addr }),
  transport: () => http2(),
  listen: () => listen({ fetch: () => new Response() }),
  client: () => createClient({ endpoints: [addr] }),
  kubernetes: () => kubernetesPeers({ service: "app", port: 1, apiServer: addr }),
};
const without = {
  shard: () => ring(),
  memory: () => new Node({ name: "a", clusterName: "c", advertiseAddr: addr, transport: memoryNetwork().transport(addr) }),
};

async function outcomesOf(features) {
  const outcomes = {};
  for (const [name, run] of Object.entries(features)) {
    outcomes[name] = await Promise.try(run).then(() => "works", ({ message }) => message);
  }
  return outcomes;
}

const outcomes = { withSockets: await outcomesOf(withSockets), without: await outcomesOf(without) };
console.log(`outcomes ${JSON.stringify(outcomes)}`);
process.exit();
