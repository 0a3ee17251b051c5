/**
 * A service registry without a registry: every node publishes where it is and which version it runs, and every node keeps the table of
 * all of them by what its watcher tells. Runs on Deno, Bun and Node:
 *
 *     PORT=8081 NAME=one deno run -A examples/service-registry.ts
 *     PORT=8082 NAME=two SEEDS=localhost:8081 bun examples/service-registry.ts
 *     curl localhost:8082/registry
 *     curl -X PUT -d 2.0.0 localhost:8081/keys/version
 *
 * @module
 */
import process from "node:process";
import { Hono } from "hono";
import { scuttlebutt } from "@ck/cluster/gossip/scuttlebutt";
import { Node } from "@ck/cluster/membership";
import { listen } from "@ck/cluster/transport";

const { NAME, SEEDS = "", VERSION = "1.0.0", PORT = "8080", INTERVAL_MS = "500" } = process.env;
const address = `127.0.0.1:${PORT}`;

const node = new Node({
  ...(NAME === undefined ? {} : { name: NAME }), // without one: nine random characters
  advertiseAddr: address,
  clusterName: "registry",
  gossip: scuttlebutt({ gossipIntervalMs: Number(INTERVAL_MS) }),
});

// The table, kept by the watcher alone.
interface Row {
  status: "up" | "down" | "left";
  readonly keys: Record<string, string>;
}
const registry = new Map<string, Row>();
const tell = (event: object) => console.log(JSON.stringify(event));

for (const type of ["join", "leave", "up", "down", "expired"] as const) {
  node.addEventListener(type, ({ detail }) => {
    const { id } = detail;
    if (type === "join") registry.set(id, { status: "up", keys: {} });
    else if (type === "expired") registry.delete(id);
    else registry.get(id)!.status = type === "leave" ? "left" : type;
    tell(detail);
  });
}
node.addEventListener("upsertKey", ({ detail }) => {
  registry.get(detail.id)!.keys[detail.key] = detail.value;
  tell(detail);
});
node.addEventListener("deleteKey", ({ detail }) => {
  delete registry.get(detail.id)!.keys[detail.key];
  tell(detail);
});

const app = new Hono();
app.route("/", node.routes()); // what the other nodes talk to
app.route("/", node.metricsRoutes()); // GET /metrics
app.get("/registry", (c) => c.json(Object.fromEntries(registry)));
app.get("/nodes", (c) => c.json(node.keys.nodes().map(({ id }) => node.keys.of(id))));
app.put("/keys/:key", async (c) => {
  return c.json(node.keys.set(c.req.param("key"), await c.req.text()));
});
app.delete("/keys/:key", (c) => c.json(node.keys.delete(c.req.param("key"))));
// A key or value over a limit is refused at the write.
app.onError((error, c) => c.text(error.message, error instanceof RangeError ? 400 : 500));

const server = await listen({ port: Number(PORT), fetch: app.fetch });
node.keys.set("address", `http://${address}`);
node.keys.set("runtime", "Deno" in globalThis ? "deno" : "Bun" in globalThis ? "bun" : "node");
node.keys.set("version", VERSION);
const joined = await node.keys.join(SEEDS.split(",").filter(Boolean)).catch((error) => {
  console.error(String(error)); // nobody is there yet: the node goes on looking
  return [];
});
tell({ type: "ready", id: node.name, joined });

const leave = async () => {
  try {
    await node.keys.leave(); // up to three others hear of it, and tell the rest
  } catch (error) {
    console.error(String(error)); // nobody could be told: they will find the node down
  }
  await node.close();
  await server.close();
  process.exit();
};
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, leave);
