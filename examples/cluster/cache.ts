/**
 * A cache of slow pages. Concurrent misses in the whole cluster render a page once; the least recently used pages are evicted.
 *
 *     deno run -A examples/cluster/cache.ts 8081
 *     deno run -A examples/cluster/cache.ts 8082 127.0.0.1:8081   # and so on: the port, and where others are
 *     curl localhost:8081/pages/news
 *     curl localhost:8082/pages/news   # the same one
 *
 * @module
 */
import process from "node:process";
import { setTimeout } from "node:timers/promises";
import { Hono } from "hono";
import { Cluster, listen } from "@ck/cluster";

const [port = "8081", seeds = ""] = process.argv.slice(2);
const cluster = new Cluster({ advertiseAddr: `127.0.0.1:${port}` });
const pages = cluster.store<string>("pages", { evict: "lru" });

async function render(id: string): Promise<string> {
  await setTimeout(100); // your database, your model
  return `${id}, made by ${cluster.self.name} at ${new Date().toISOString()}`;
}

const app = new Hono();
app.route("/", cluster.routes()); // traffic between members
app.get("/pages/:id", async (c) => {
  const id = c.req.param("id");
  return c.text(await pages.getOrSet(id, () => render(id), { from: "nearest" }));
});

await listen({ port: Number(port), fetch: app.fetch });
await cluster.start(seeds.split(",")); // a signal hands off, and lets running requests end
