// Stands in for the tenants' endpoints. Each takes 200 ms, and that of the tenant "broken" fails.
import { listen } from "@ck/cluster/transport";
import { Hono } from "hono";
import { env } from "node:process";
import { setTimeout as delay } from "node:timers/promises";

const app = new Hono().post("/:tenant", async (c) => {
  const tenant = c.req.param("tenant");
  console.log(`${tenant}, attempt ${c.req.header("webhook-attempt")}: ${await c.req.text()}`);
  await delay(200);
  return c.body(null, tenant === "broken" ? 500 : 204);
});
await listen({ fetch: app.fetch, port: Number(env.RECEIVER_PORT ?? 9000) });
