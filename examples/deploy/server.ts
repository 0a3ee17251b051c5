// A member in a container: port 7946 for the members, 8080 for your users, 8081 for probes, metrics and the page.
import process from "node:process";
import { Hono } from "hono";
import { Cluster, listen, raft } from "@ck/cluster";
import { kubernetesPeers } from "@ck/cluster/discovery";
import { certificateFiles } from "@ck/cluster/transport";

const { MEMBER, SERVICE, DATA_DIR, TLS_DIR, POD_IP } = process.env; // the library reads POD_IP, CLUSTER_SECRET and CLUSTER_SEEDS
const certificates = TLS_DIR && certificateFiles({
  ca: `${TLS_DIR}/ca.crt`,
  cert: `${TLS_DIR}/tls.crt`,
  key: `${TLS_DIR}/tls.key`,
});
const cluster = new Cluster({
  name: MEMBER!,
  advertiseAddr: ":7946",
  coordination: raft(DATA_DIR ? { dir: DATA_DIR } : {}),
  ...SERVICE &&
    {
      discovery: kubernetesPeers({ service: SERVICE, portName: "members", port: 7946 }),
      minClusterSize: 3,
    },
  ...certificates && { tls: { certificates, serverName: "shop-members" } },
});

const app = new Hono().post("/visits/:page", async (c) => {
  const visits = cluster.store<number>("visits");
  return c.json(await visits.update(c.req.param("page"), (count = 0) => count + 1));
});
const operations = new Hono()
  .route("/cluster", cluster.api())
  .route("/", cluster.metricsRoutes());

const hostname = POD_IP?.includes(":") ? "::" : "0.0.0.0"; // the family of the advertised address
const mutual = certificates && { tls: { certificates, requestClientCert: true } };
await listen({ hostname, port: 7946, fetch: cluster.routes().fetch, ...mutual });
await listen({ hostname, port: 8080, fetch: app.fetch });
await listen({ hostname, port: 8081, fetch: operations.fetch });

await cluster.start(); // SIGTERM hands off, and lets running requests end
