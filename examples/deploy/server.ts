// A member in a container: port 7946 is for the members and `ck-cluster`, 8080 for your users, and
// 8081 for probes, metrics and the dashboard, which stay without TLS. Metrics and the dashboard
// need the token that `ck-cluster token` prints.
import process from "node:process";
import { Hono } from "hono";
import { Cluster, listen } from "@ck/cluster";
import { kubernetesPeers } from "@ck/cluster/discovery";
import { certificateFiles } from "@ck/cluster/transport";

// The library itself reads CK_SEEDS, CK_SECRET, CK_MEMBER, CK_DIR and CK_MIN_CLUSTER_SIZE.
const { CK_ADVERTISE, SERVICE, TLS_DIR, POD_IP } = process.env;
const certificates = TLS_DIR && certificateFiles({
  ca: `${TLS_DIR}/ca.crt`,
  cert: `${TLS_DIR}/tls.crt`,
  key: `${TLS_DIR}/tls.key`,
});
const cluster = new Cluster({
  advertiseAddr: CK_ADVERTISE || ":7946",
  ...SERVICE &&
    { discovery: kubernetesPeers({ service: SERVICE, portName: "members", port: 7946 }) },
  ...certificates && { tls: { certificates, serverName: "shop-members" } },
});
// Compose and systemd restart only a process that has ended.
cluster.addEventListener("healthChange", ({ detail }) => {
  if (detail.failed) process.exit(1);
});

const app = new Hono()
  // The readiness check asks here, so that a release fails it if it does not serve its users.
  .get("/ready", (c) => c.body(null, cluster.health.ready ? 200 : 503))
  .post("/visits/:page", async (c) => {
    const visits = cluster.store<number>("visits");
    return c.json(await visits.update(c.req.param("page"), (count = 0) => count + 1));
  });
const operations = new Hono()
  .route("/cluster", cluster.api({ token: true }))
  .route("/", cluster.metricsRoutes({ token: true }));
const members = new Hono().route("/", cluster.routes()).route("/", operations);

const hostname = POD_IP?.includes(":") ? "::" : "0.0.0.0"; // the family of the advertised address
const mutual = certificates && { tls: { certificates, requestClientCert: true } };
await listen({ hostname, port: 7946, fetch: members.fetch, ...mutual });
await listen({ hostname, port: 8080, fetch: app.fetch });
await listen({ hostname, port: 8081, fetch: operations.fetch });

await cluster.start(); // SIGTERM hands off, and lets running requests end
