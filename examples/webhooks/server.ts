// A web server whose member has a port of its own. It runs on Deno, Bun and Node.
import { Cluster, listen } from "@ck/cluster";
import { env } from "node:process";
import { webhookApi } from "./app.ts";

const cluster = await Cluster.join(); // reads CK_LISTEN, CK_SEEDS and CK_SECRET
const { addr } = await listen({ fetch: webhookApi(cluster).fetch, port: Number(env.PORT ?? 8000) });
console.log(`Accepting events at http://${addr}`);
