// For `tools:check oldest old-runtimes`: tries the features that depend on a runtime's `node:tls` and `node:https`.
import process from "node:process";
import { Cluster, etcd, listen, postgres } from "@ck/cluster";
import { createClient } from "@ck/cluster/client";
import { kubernetesPeers } from "@ck/cluster/discovery";

const { tls, endpoints, connectionString, kubernetes, api } = JSON.parse(process.env.SERVERS);
const common = {
  clusterName: `c${process.pid}`,
  listen: "127.0.0.1:0",
  partitions: 2,
  logger: false,
};
async function join(name, options) {
  const cluster = await Cluster.join({ ...common, name, ...options });
  await cluster.store("s").set("k", 1);
  return cluster.self.addr;
}

const features = {
  plain: () => join("plain"),
  member: async () => await join("b", { tls, seeds: [await join("a", { tls })] }),
  listen: async () =>
    (await listen({ fetch: () => new Response(), tls: { ...tls, requestClientCert: true } })).addr,
  etcd: () => join("etcd", { coordination: etcd({ endpoints, tls }) }),
  postgres: () => join("postgres", { coordination: postgres({ connectionString }) }),
  client: async () => {
    const client = await createClient({ endpoints: [api], tls: { ca: tls.ca } });
    return client.members[0].addr;
  },
  kubernetes: () => kubernetesPeers({ service: "app", port: 1, ...kubernetes }).discover(),
};
const outcomes = await Promise.all(
  Object.entries(features).map(async ([name, run]) => {
    try {
      return [name, String(await run())];
    } catch ({ message }) {
      return [name, message];
    }
  }),
);
console.log(`outcomes ${JSON.stringify(Object.fromEntries(outcomes))}`);
