/**
 * Orders that must not be lost. A write is answered once all replicas of its key have it; every member sees it from then on.
 *
 *     deno run -A examples/cluster/sync.ts 8081
 *     deno run -A examples/cluster/sync.ts 8082 127.0.0.1:8081   # and so on: the port, and where others are
 *     curl -X PUT -d 'two cups' localhost:8081/orders/7
 *     curl localhost:8082/orders/7
 *
 * @module
 */
import process from "node:process";
import { Hono } from "hono";
import { Cluster, listen } from "@ck/cluster";

const [port = "8081", seeds = ""] = process.argv.slice(2);
const cluster = new Cluster({ advertiseAddr: `127.0.0.1:${port}` });
const orders = cluster.store<string>("orders");

const app = new Hono();
app.route("/", cluster.routes()); // what members say to each other
app.put("/orders/:id", async (c) => {
  await orders.set(c.req.param("id"), await c.req.text());
  return c.body(null, 204);
});
app.get("/orders/:id", async (c) => {
  const order = await orders.get(c.req.param("id"));
  return order === undefined ? c.notFound() : c.text(order);
});

await listen({ port: Number(port), fetch: app.fetch });
await cluster.start(seeds.split(",")); // a signal hands off, and lets running requests end
