/**
 * A cache in the memory of all its processes. Any of them takes a request, and hands it to the one that owns the key. Runs on Deno, Bun and
 * Node:
 *
 *     export SEEDS=127.0.0.1:8081,127.0.0.1:8082   # one list for all; the first to start finds nobody else
 *     PORT=8081 deno run -A examples/sharded-cache.ts
 *     PORT=8082 bun examples/sharded-cache.ts
 *     curl -X PUT -d hello localhost:8081/cache/greeting
 *     curl -i localhost:8082/cache/greeting   # the header x-owner tells who had it
 *
 * @module
 */
import process from "node:process";
import { Hono } from "hono";
import { proxy } from "hono/proxy";
import { swim } from "@ck/cluster/gossip/swim";
import { Node, participantObserver } from "@ck/cluster/membership";
import { NotEnoughNodesError, ring } from "@ck/cluster/shard";
import { listen } from "@ck/cluster/transport";

const { PORT = "8080", SEEDS = "" } = process.env;
const node = new Node({
  name: `cache-${PORT}`,
  advertiseAddr: `127.0.0.1:${PORT}`,
  clusterName: "cache",
  gossip: swim("lan"),
  sharder: ring({ tokens: 512 }),
});
const ownerOf = (key: string) => node.sharder.lookup(key, 1)[0]!;
const entries = new Map<string, string>();

const app = new Hono();
app.route("/", node.routes()); // before all middleware: it is not for the cluster's own traffic
app.use("/cache/:key", async (c, next) => {
  const owner = ownerOf(c.req.param("key"));
  // While news travels two nodes may each take the other for the owner: nothing is handed on twice.
  if (owner.self || c.req.header("x-handed-on-by") !== undefined) {
    c.header("x-owner", node.name);
    return await next();
  }
  try {
    return await proxy(`http://${owner.addr}${c.req.path}`, {
      raw: c.req.raw,
      headers: { ...c.req.header(), host: undefined, "x-handed-on-by": node.name },
    });
  } catch {
    return c.text("The owner does not answer", 503); // a crash is known to all after ten seconds
  }
});
app.get("/cache/:key", (c) => {
  const value = entries.get(c.req.param("key"));
  return value === undefined ? c.notFound() : c.text(value);
});
app.put("/cache/:key", async (c) => {
  entries.set(c.req.param("key"), await c.req.text());
  return c.body(null, 204);
});
app.onError((error, c) => {
  if (error instanceof NotEnoughNodesError) return c.text("Nobody owns keys yet", 503);
  console.error(error);
  return c.text("Something went wrong", 500);
});

// Who owns no longer what it holds forgets it, and so never answers with an old value when it owns the key again.
node.observe(participantObserver((peers) => {
  for (const key of entries.keys()) if (!ownerOf(key).self) entries.delete(key);
  console.log(peers.filter(({ state }) => state === "participant").map(({ name }) => name).join());
}));

const server = await listen({ port: Number(PORT), fetch: app.fetch });
await node.start(SEEDS.split(",").filter(Boolean));
await node.changeState("participant");

const leave = async () => {
  await node.stop(); // the others take over its keys at once
  await server.close();
  process.exit();
};
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, leave);
