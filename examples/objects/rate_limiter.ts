// deno-lint-ignore-file purity/quiet
import { Cluster, listen } from "@ck/cluster";
import { objects } from "@ck/cluster/objects";
import { Hono } from "hono";
import { env } from "node:process";

const cluster = await Cluster.join({ listen: env.CLUSTER_LISTEN ?? ":7946" });
const perMs = Number(env.PER_SECOND ?? 10) / 1_000; // and twenty at once
const limits = objects(cluster, "limit", () => {
  let tokens = 20, atMs = performance.now();
  return {
    take(): boolean {
      tokens = Math.min(20, tokens + (performance.now() - atMs) * perMs);
      atMs = performance.now();
      return tokens >= 1 && --tokens >= 0;
    },
  };
}, { storage: false });
const app = new Hono().use("/api/*", async (c, next) => {
  const key = c.req.header("x-api-key")?.slice(0, 200) || "anonymous";
  return await limits.get(key).take() ? next() : c.text("Too many requests\n", 429);
});
app.get("/api/hello", (c) => c.text(`Hello from ${cluster.self.name}\n`));
const { addr } = await listen({ fetch: app.fetch, port: Number(env.PORT ?? 8000) });
console.log(`http://${addr}/api/hello`);
