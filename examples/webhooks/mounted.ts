// The same web server on Deno.serve(), with its member mounted on the application's port.
import { Cluster } from "@ck/cluster";
import { Hono } from "hono";
import { env } from "node:process";
import { webhookApi } from "./app.ts";

const port = Number(env.PORT ?? 8000);
const addr = `127.0.0.1:${port}`;
const cluster = new Cluster({ advertiseAddr: addr }); // reads CK_SECRET
const app = new Hono()
  .route("/", cluster.routes())
  .route("/cluster", cluster.api()) // the dashboard, and the topology that workers read
  .route("/", webhookApi(cluster));

const server = Deno.serve({ hostname: "127.0.0.1", port }, app.fetch);
await cluster.start((env.CK_SEEDS ?? addr).split(","));
console.log(`Accepting events at http://${addr}`);

Deno.addSignalListener("SIGTERM", async () => {
  await cluster.close(); // first, as the handoff needs the server
  await server.shutdown();
});
