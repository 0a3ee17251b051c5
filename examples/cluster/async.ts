/**
 * When users were last seen: written often, and no harm if a crash loses the latest. A write is answered as soon as the leader of its key has
 * it; the other replicas get it a moment later.
 *
 *     deno run -A examples/cluster/async.ts 8081
 *     deno run -A examples/cluster/async.ts 8082 127.0.0.1:8081   # and so on: the port, and where others are
 *     curl -X PUT -d 'at the door' localhost:8081/seen/ada
 *     curl localhost:8082/seen/ada
 *
 * @module
 */
import process from "node:process";
import { Hono } from "hono";
import { Cluster, listen } from "@ck/cluster";

const [port = "8081", seeds = ""] = process.argv.slice(2);
const cluster = new Cluster({ advertiseAddr: `127.0.0.1:${port}` });
const seen = cluster.store<string>("seen");

const app = new Hono();
app.route("/", cluster.routes()); // what members say to each other
app.put("/seen/:user", async (c) => {
  await seen.set(c.req.param("user"), await c.req.text(), { confirm: "leader" });
  return c.body(null, 204);
});
app.get("/seen/:user", async (c) => {
  const where = await seen.get(c.req.param("user"));
  return where === undefined ? c.notFound() : c.text(where);
});

await listen({ port: Number(port), fetch: app.fetch });
await cluster.start(seeds.split(",")); // a signal hands off, and lets running requests end
