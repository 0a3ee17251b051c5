/**
 * A key-value store over HTTP, in the memory of its members. Each of them takes every request; a value keeps its type.
 *
 *     deno run -A examples/cluster/kv-store.ts 8081
 *     deno run -A examples/cluster/kv-store.ts 8082 127.0.0.1:8081   # and so on: the port, and where others are
 *     curl -T picture.png -H 'content-type: image/png' localhost:8081/kv/picture
 *     curl -O localhost:8082/kv/picture
 *     curl -X DELETE localhost:8081/kv/picture
 *
 * @module
 */
import process from "node:process";
import { Hono } from "hono";
import { Cluster, ClusterError, listen } from "@ck/cluster";

const [port = "8081", seeds = ""] = process.argv.slice(2);
const cluster = new Cluster({ advertiseAddr: `127.0.0.1:${port}` });
const entries = cluster.store<{ readonly type: string; readonly bytes: Uint8Array }>("kv");

const app = new Hono();
app.route("/", cluster.routes()); // what members say to each other
app.get("/kv/:key", async (c) => {
  const entry = await entries.get(c.req.param("key"));
  if (entry === undefined) return c.notFound();
  return c.body(new Uint8Array(entry.bytes), 200, { "content-type": entry.type });
});
app.put("/kv/:key", async (c) => {
  const type = c.req.header("content-type") ?? "application/octet-stream";
  const bytes = new Uint8Array(await c.req.arrayBuffer());
  await entries.set(c.req.param("key"), { type, bytes });
  return c.body(null, 204);
});
app.delete("/kv/:key", async (c) => {
  await entries.delete(c.req.param("key"));
  return c.body(null, 204);
});
app.onError((error, c) => {
  if (!(error instanceof ClusterError)) throw error;
  return c.text(error.message, error.reason === "tooLarge" ? 413 : 503);
});

await listen({ port: Number(port), fetch: app.fetch });
await cluster.start(seeds.split(",")); // a signal hands off, and lets running requests end
