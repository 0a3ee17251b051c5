// The HTTP API of the web servers. They store events, and deliver none.
import { type Cluster, ClusterError } from "@ck/cluster";
import { queue } from "@ck/cluster/messaging";
import { Hono } from "hono";
import { bodyLimit } from "hono/body-limit";
import { env } from "node:process";

export function webhookApi(cluster: Cluster): Hono {
  const webhooks = queue(cluster, "webhooks", {
    // The key is the tenant, so each has these limits for itself, over all workers.
    perKey: {
      concurrency: Number(env.TENANT_CONCURRENCY ?? 4),
      rate: { limit: Number(env.TENANT_RATE ?? 20), windowMs: Number(env.RATE_WINDOW_MS ?? 1_000) },
    },
    keepFailedMs: 7 * 86_400_000,
    maxBytes: 64 * 2 ** 20,
  });

  const app = new Hono();
  app.post("/tenants/:tenant{[\\w-]+}/events", bodyLimit({ maxSize: 65_536 }), async (c) => {
    const id = await webhooks.add(await c.req.json(), {
      key: c.req.param("tenant"),
      id: c.req.header("idempotency-key"),
      attempts: 8,
    });
    return c.json({ id }, 202);
  });
  app.get("/stats", async (c) => c.json(await webhooks.stats()));
  return app.onError((error, c) => {
    if ("getResponse" in error) return error.getResponse();
    if (error instanceof ClusterError) return c.json({ error: error.reason }, 503);
    // The body is no JSON, or the tenant or the idempotency key is too long.
    if (error instanceof SyntaxError || error instanceof TypeError) {
      return c.json({ error: error.message }, 400);
    }
    throw error;
  });
}
