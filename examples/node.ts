// A `Node` on Deno, Bun or Node. Give each process a PORT, and all the same SEEDS: 127.0.0.1:8081,127.0.0.1:8082
import process from "node:process";
import { Hono } from "hono";
import { swim } from "@ck/cluster/gossip/swim";
import { Node } from "@ck/cluster/membership";
import { ring } from "@ck/cluster/shard";
import { listen } from "@ck/cluster/transport";

const port = Number(process.env.PORT ?? 8080);
const seeds = (process.env.SEEDS ?? "").split(",").filter(Boolean);

const node = new Node({
  name: process.env.MEMBER ?? `node-${port}`,
  advertiseAddr: `127.0.0.1:${port}`,
  clusterName: "example",
  gossip: swim("fast"),
  sharder: ring({ tokens: 512 }),
});

const app = new Hono();
app.route("/", node.routes()); // what the other nodes talk to
app.route("/", node.metricsRoutes()); // GET /metrics
app.get("/status", (c) => c.json(node.health));
app.get("/owners", (c) => {
  const keys = c.req.queries("key") ?? [];
  return c.json(keys.map((key) => node.sharder.lookup(key, 1, "readWrite")[0]?.name));
});

// HTTP/1.1 and HTTP/2 on one port, by the runtime's own server.
const server = await listen({ hostname: "127.0.0.1", port, fetch: app.fetch });
node.observe((peers) => console.log(JSON.stringify(peers)));
await node.start(seeds);
await node.changeState("participant");

const leave = async () => {
  await node.stop(); // tells the others, then closes
  await server.close();
  process.exit();
};
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, leave);
