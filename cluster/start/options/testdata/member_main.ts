// Starts and closes a member that is made with `new Cluster()`.
import { Hono } from "hono";
import { Cluster, listen } from "../../../../mod.ts";

const app = new Hono();
const server = await listen({ fetch: app.fetch });
const cluster = new Cluster({ advertiseAddr: server.addr, partitions: 1 });
app.route("/", cluster.routes());
await cluster.start();
await cluster.close();
await server.close();
